package identity

import (
	"crypto/ed25519"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// proofContext separates a token's signatures from all others.
const proofContext = "starling join proof\x00"

func proofContent(cluster ClusterID, pub ed25519.PublicKey, name string, binding [32]byte) []byte {
	e := &encoder{}
	e.fixed([]byte(proofContext))
	e.fixed(cluster[:])
	e.fixed(pub)
	e.text(name)
	e.fixed(binding[:])
	return e.buf
}

func verifyProof(cluster ClusterID, tokenKey ed25519.PublicKey, a Admit) bool {
	return ed25519.Verify(tokenKey, proofContent(cluster, a.PublicKey, a.Name, a.Binding), a.Proof)
}

// Newcomer is the joining side of one exchange.
type Newcomer struct {
	// Token, Key (the machine's) and Name are required.
	Token Token
	Key   ed25519.PrivateKey
	Name  string
	// Replace asks to take the place of the dead machine of that name.
	Replace bool
}

// Request answers a Hello. It first verifies that the server, whose key the connection proved,
// belongs to the token's cluster, and only then uses the token. binding is the connection's, see
// [ChannelBinding].
func (n Newcomer) Request(hello Hello, server ed25519.PublicKey, binding [32]byte, now time.Time) (JoinRequest, error) {
	if err := CheckName(n.Name); err != nil {
		return JoinRequest{}, err
	}
	if err := hello.Verify(n.Token.Cluster, server); err != nil {
		return JoinRequest{}, err
	}
	tokenKey, pub := n.Token.Key(), publicOf(n.Key)
	return JoinRequest{
		PublicKey:       pub,
		Name:            n.Name,
		Replace:         n.Replace,
		TokenKey:        publicOf(tokenKey),
		Proof:           ed25519.Sign(tokenKey, proofContent(hello.Genesis.ID(), pub, n.Name, binding)),
		ClockUnixMillis: uint64(max(now.UnixMilli(), 0)),
	}, nil
}

// Open processes the reply. It returns the log that the new machine starts with, in which it is a
// member. If the server refused, the error is its [Refusal].
func (n Newcomer) Open(hello Hello, reply JoinReply) (*Log, error) {
	if reply.Refusal != nil {
		return nil, reply.Refusal
	}
	l, err := OpenLog(hello.Genesis, reply.Records)
	if err != nil {
		return nil, fmt.Errorf("join: the server's answer is invalid: %w", err)
	}
	if !n.Token.anchoredIn(l) {
		return nil, api.Errorf(api.WrongCluster, "join: the server's history of the cluster lacks the token's invitation; "+
			"check the address, and create a new token with `peer invite`")
	}
	if _, ok := l.Snapshot().Admitted(publicOf(n.Key)); !ok {
		return nil, api.Errorf(api.Invalid, "join: the server answered with a log in which this machine is not a member; try another machine")
	}
	return l, nil
}

// Hello returns the message that proves to a newcomer that this machine, named by its public key,
// belongs to the cluster.
func (l *Log) Hello(server ed25519.PublicKey) (Hello, error) {
	if _, ok := l.Snapshot().Admitted(server); !ok {
		return Hello{}, api.Errorf(api.Unauthorized, "this machine is not a member of the cluster, so it can't let others join")
	}
	return Hello{Genesis: l.genesis, Chain: l.Chain(IDOf(server)), Users: l.lock != noLock, Ranks: l.Snapshot().HasRanks()}, nil
}

// Chain returns the records that lead from a root to a machine, causes first: its admission and
// grant, those of the machines that issued them, and so on. They are much smaller than the log, and
// enough to identify the cluster.
func (l *Log) Chain(id crdt.MachineID) [][]byte {
	c := chainWalk{judge: l.Snapshot().judge, seen: map[int]bool{}}
	c.machine(id)
	return c.out
}

type chainWalk struct {
	judge *view
	seen  map[int]bool
	out   [][]byte
}

func (c *chainWalk) machine(id crdt.MachineID) {
	if admissions := c.judge.counting(c.judge.admits[id]); len(admissions) > 0 {
		c.record(admissions[0])
	}
}

// record appends a record after those that it depends on. Each of those is older, so the recursion ends.
func (c *chainWalk) record(i int) {
	if c.seen[i] {
		return
	}
	c.seen[i] = true
	nd := c.judge.nodes[i]
	if !nd.root {
		c.machine(nd.issuer)
		if a, ok := admission(nd.rec.Body); ok {
			c.record(c.judge.index[a.Grant])
		}
	}
	c.out = append(c.out, nd.rec.raw)
}

// Verify checks that the chain leads from a root of the cluster with the given ID to the server's
// key. It proves that the server was admitted, not that it still is a member, which would take the
// whole log. That is enough, since nothing that a newcomer shows is of use to a former member.
func (h Hello) Verify(cluster [16]byte, server ed25519.PublicKey) error {
	id := h.Genesis.ID()
	if id.Prefix() != cluster {
		return api.Errorf(api.WrongCluster, "the machine that answered belongs to cluster %s (%s), but the token to another one (%x…); check the address and the token", h.Genesis.Name, id, cluster[:8])
	}
	v := chainCheck{genesis: h.Genesis, id: id, members: map[crdt.MachineID]bool{}, grants: map[crdt.ID]Grant{}}
	for _, raw := range h.Chain {
		if err := v.record(raw); err != nil {
			return api.Errorf(api.WrongCluster, "the machine that answered can't prove that it belongs to cluster %s: %v", id, err)
		}
	}
	if !v.members[IDOf(server)] {
		return api.Errorf(api.WrongCluster, "the machine that answered can't prove that it belongs to cluster %s: its key was not admitted", id)
	}
	return nil
}

// chainCheck holds what a chain has proved so far.
type chainCheck struct {
	genesis Genesis
	id      ClusterID
	members map[crdt.MachineID]bool
	grants  map[crdt.ID]Grant
}

func (v *chainCheck) record(raw []byte) error {
	rec, err := ParseRecord(raw)
	if err != nil {
		return err
	}
	if err := rec.verify(crdt.VerifyEd25519, v.id); err != nil {
		return err
	}
	issuer := rec.IssuerID()
	root := v.genesis.isRoot(issuer)
	if grant, ok := rec.Body.(Grant); ok && (root || v.members[issuer]) {
		v.grants[rec.id] = grant
	}
	if a, ok := admission(rec.Body); ok && (root || v.sponsored(issuer, a)) {
		v.members[IDOf(a.PublicKey)] = true
	}
	return nil
}

func (v *chainCheck) sponsored(sponsor crdt.MachineID, a Admit) bool {
	g, ok := v.grants[a.Grant]
	return ok && v.members[sponsor] && g.Sponsor == sponsor && verifyProof(v.id, g.TokenKey, a)
}

// Welcome returns the reply to an admitted newcomer. peers are the last known addresses of members.
func (l *Log) Welcome(peers []Peer) JoinReply {
	return JoinReply{Records: l.Since(0), Peers: slices.Clone(peers), Warning: JoinWarning(l.Snapshot())}
}

// JoinWarning returns a warning about the limits of a cluster with two managers. It is empty for
// other clusters.
func JoinWarning(s *Snapshot) string {
	if len(s.Managers()) != 2 {
		return ""
	}
	if len(s.Members()) > 2 {
		return "This cluster has two managers, and members don't vote. While one manager is silent, no pods are replaced. " +
			"To avoid that, add a third manager."
	}
	return "This cluster has two machines. When one of them is silent, the other can't tell whether it has failed " +
		"or is only cut off, so it does not replace the pods of a silent machine. Everything else works. " +
		"To have pods replaced, add a third machine. It can be a small one that only votes (a witness): " +
		"join it, then `peer machine drain NAME`."
}
