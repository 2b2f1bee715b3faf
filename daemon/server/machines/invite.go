package machines

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/identity"
)

// Invite creates a token that admits one machine, and the command to run there.
func (r Roster) Invite(ctx context.Context, req *apiv1.InviteRequest) (*apiv1.InviteResponse, error) {
	life := time.Duration(req.GetTtlMs()) * time.Millisecond
	if life <= 0 {
		life = time.Hour
	}
	addresses, err := r.Addresses(ctx)
	if err != nil {
		return nil, rpc.Error(err)
	}
	call, err := r.callAddress(req.GetCall())
	if err != nil {
		return nil, rpc.Error(err)
	}
	if err := r.Read(ctx, func(c *peer.Core) *api.Error { return level.CheckFloor(c.Cluster(nil)) }); err != nil {
		return nil, err
	}
	record := audit.Record{Action: "invite", Detail: req.GetNote()}
	if call != "" {
		record.Detail = strings.TrimSpace(record.Detail + " (calls " + call + ")")
	}
	if req.GetMember() {
		record.Action = "invite --member"
	}
	if err := r.Trail.Before(ctx, record); err != nil {
		return nil, rpc.Error(err)
	}
	var token identity.Token
	err = r.Core.Manage(ctx, func(log *identity.Log, now time.Time) (err error) {
		token, _, err = log.Invite(r.Key, identity.Invitation{
			Sponsor: r.Self(), Addresses: addresses, Now: now, Life: life, Note: req.GetNote(), Member: req.GetMember(),
		}, rand.Reader)
		return err
	})
	if err != nil {
		return nil, rpc.Error(err)
	}

	command := "peer join"
	if call != "" {
		if err := r.Call(call, token.Key().Public().(ed25519.PublicKey)); err != nil {
			return nil, rpc.Error(err)
		}
		command += " --wait 1m"
	}
	return &apiv1.InviteResponse{
		Token: token.String(), JoinLine: command + " --token " + token.String(),
		ExpiresMs: time.Now().Add(life).UnixMilli(), Member: req.GetMember(), Call: call,
	}, nil
}

// hostName matches a name in the DNS.
var hostName = lazy.Regexp(`^[a-zA-Z0-9]([-a-zA-Z0-9.]{0,251}[a-zA-Z0-9.])?$`)

// isHostName reports whether a text is a name in the DNS, and no mistyped IPv4 address.
func isHostName(host string) bool {
	return hostName().MatchString(host) && strings.Trim(host, "0123456789.") != ""
}

// callAddress completes a newcomer's address for a call, as "host:port". It returns "" for none, and
// fails if this machine can't call there.
func (r Roster) callAddress(given string) (string, error) {
	const streamPort = "7947"
	if given == "" {
		return "", nil
	}
	if r.Call == nil {
		return "", api.Errorf(api.Invalid, "this peer can't call new machines")
	}

	host, port, err := net.SplitHostPort(given)
	if err != nil {
		host, port = given, streamPort
	}
	ip, notIP := netip.ParseAddr(host)
	number, notPort := strconv.ParseUint(port, 10, 16)
	if (notIP != nil && !isHostName(host)) || ip.IsUnspecified() || ip.IsMulticast() || notPort != nil || number == 0 {
		return "", api.Errorf(api.Invalid, "--call %q is not the address of a machine; write HOST or HOST:PORT, as in 203.0.113.5", given)
	}

	address := net.JoinHostPort(host, port)
	if r.CanCall != nil {
		if err := r.CanCall(address); err != nil {
			return "", err
		}
	}
	return address, nil
}
