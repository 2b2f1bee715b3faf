package login

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/identity"
)

// The prefixes of a credential's text. They differ, so that people and scanners can tell a secret from an invitation.
const (
	secretPrefix     = "stu1-"
	invitationPrefix = "sti1-"
)

// RecoveryLabel precedes the text of a recovery key, so that it is not mistaken for an invitation. The key also works without it.
const RecoveryLabel = "SECRET-RECOVERY-KEY-"

const (
	maxText      = 16 << 10
	maxAddresses = 8
	checksumSize = 4
	defaultPort  = 7947
)

// Credential holds everything that a client needs to reach a cluster. Without a Seed it is an invitation, and no secret.
type Credential struct {
	// Cluster is the beginning of the cluster's ID. It is empty before the first login, which then pins it.
	Cluster []byte `json:"c,omitempty"`
	// Anchors are records that a machine's log must contain. A machine that was removed or demoted before them can't pose as a
	// manager.
	Anchors [][]byte `json:"r,omitempty"`
	// Addresses are those of some machines, as "host:port", the best first.
	Addresses []string `json:"a"`
	// Only says that the credential keeps one address. The machines' own may belong to strangers in the client's network.
	Only bool `json:"o,omitempty"`
	// Seed is the seed of the client's key.
	Seed []byte `json:"k,omitempty"`
	// Grant is nil for a token.
	Grant *Grant `json:"g,omitempty"`
	// Namespace is a token's namespace for commands without -n. It may be empty, and grants nothing.
	Namespace string `json:"n,omitempty"`
	// Dialer, if set, opens the TCP connections, for example from another network namespace.
	Dialer func(ctx context.Context, network, address string) (net.Conn, error) `json:"-"`
	// Keep, if set, stores the credential after Dial has learned of a manager's removal or demotion.
	Keep func(Credential) `json:"-"`
}

// Invitation returns the credential that identifies a cluster whose log has a record.
func Invitation(cluster identity.ClusterID, record [32]byte, addresses []string) Credential {
	prefix := cluster.Prefix()
	return Credential{Cluster: prefix[:], Anchors: [][]byte{record[:]}}.At(addresses...)
}

// At returns the credential with some addresses before its own. It keeps the best few, or with Only the first.
func (c Credential) At(addresses ...string) Credential {
	var list []string
	for _, a := range slices.Concat(addresses, c.Addresses) {
		if !slices.Contains(list, a) && len(list) < maxAddresses {
			list = append(list, a)
		}
	}
	if c.Only {
		list = list[:min(len(list), 1)]
	}
	c.Addresses = list
	return c
}

// String returns the text that people copy.
func (c Credential) String() string {
	payload, _ := json.Marshal(c) // it has only bytes, numbers and strings
	if c.Seed != nil {
		return encode(secretPrefix, payload)
	}
	return encode(invitationPrefix, payload)
}

func encode(prefix string, payload []byte) string {
	return prefix + base64.RawURLEncoding.EncodeToString(slices.Concat(payload, checksum(payload)))
}

func checksum(payload []byte) []byte {
	sum := sha256.Sum256(payload)
	return sum[:checksumSize]
}

// IsCredential reports whether a text begins like a credential.
func IsCredential(text string) bool {
	text = strings.TrimPrefix(text, RecoveryLabel)
	return strings.HasPrefix(text, secretPrefix) || strings.HasPrefix(text, invitationPrefix)
}

// Parse decodes the text of a credential. Its errors don't quote the text, which may be a secret.
func Parse(text string) (Credential, error) {
	text = strings.TrimPrefix(strings.TrimSpace(text), RecoveryLabel)
	if !IsCredential(text) {
		return Credential{}, api.Errorf(api.TokenInvalid, "this is not a user's token, which begins with %s; create one with `peer user token`",
			secretPrefix)
	}

	damaged := api.Errorf(api.TokenInvalid, "the text is mistyped or incomplete; copy all of it again")
	raw, err := base64.RawURLEncoding.DecodeString(text[len(secretPrefix):min(len(text), maxText)])
	if err != nil || len(raw) < checksumSize {
		return Credential{}, damaged
	}

	var c Credential
	payload, sum := raw[:len(raw)-checksumSize], raw[len(raw)-checksumSize:]
	if !bytes.Equal(sum, checksum(payload)) || json.Unmarshal(payload, &c) != nil || !c.wellFormed() {
		return Credential{}, damaged
	}
	return c, nil
}

func (c Credential) wellFormed() bool {
	return len(c.Cluster) == len(identity.ClusterID{}.Prefix()) && len(c.Addresses) > 0 && len(c.Addresses) <= maxAddresses &&
		(c.Seed == nil || len(c.Seed) == ed25519.SeedSize) &&
		!slices.ContainsFunc(c.Anchors, func(id []byte) bool { return len(id) != sha256.Size })
}

// ParseAddress returns "host:port" for a host with an optional port.
func ParseAddress(text string) (string, error) {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host, port = strings.TrimSuffix(strings.TrimPrefix(text, "["), "]"), strconv.Itoa(defaultPort)
	}

	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 || host == "" || strings.ContainsAny(host, "/@ ") {
		return "", api.Errorf(api.Invalid, "%q is not the address of a machine; write HOST or HOST:PORT, without a user", text)
	}
	return net.JoinHostPort(host, port), nil
}
