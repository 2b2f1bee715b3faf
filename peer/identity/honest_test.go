package identity

import (
	"crypto/ed25519"
	"fmt"
	"maps"
	"slices"
	"time"

	"pgregory.net/rapid"

	"starling.dev/starling/crdt"
)

// cluster generates an honest history. Each machine acts on its own log, and the program refuses what it may not do there.
type cluster struct {
	*world
	t        *rapid.T
	machines []string
	// asMember holds the machines that joined as members, and grants the grant of each token, which has its machine's name.
	asMember map[string]bool
	grants   map[string]Record
	// decided holds the voter sets whose voters have chosen a successor. They never choose a second one.
	decided map[crdt.ID]bool
	locked  bool
}

func oneOf[T any](t *rapid.T, label string, from ...T) T {
	return rapid.SampledFrom(from).Draw(t, label)
}

// copyOf returns a log with the given records. It skips signatures, since the tests that use it forge none.
func copyOf(t *rapid.T, g Genesis, records [][]byte) *Log {
	l, err := LoadLog(g, records)
	must(t, err)
	l.Verify = func(ed25519.PublicKey, []byte, []byte) bool { return true }
	return l
}

// honestCluster returns a cluster in which all machines have the same log again.
func honestCluster(t *rapid.T) *cluster {
	c := &cluster{
		world: newWorld(), t: t, machines: []string{"m1"},
		asMember: map[string]bool{}, grants: map[string]Record{}, decided: map[crdt.ID]bool{},
	}
	must(t, c.begin("m1"))
	c.logs["m1"] = copyOf(t, c.logs["m1"].Genesis(), c.logs["m1"].Since(0))
	for range rapid.IntRange(2, 4).Draw(t, "first joins") {
		c.admit("m1", false)
		c.heal()
	}

	// Rival voter sets would be rare if each history had all verbs.
	verbs := oneOf(t, "verbs",
		[]string{"user", "join", "remove", "demote", "vote", "reset", "replace", "invite", "rename"},
		[]string{"vote", "reset", "remove", "demote"},
		[]string{"reset", "vote"},
		[]string{"all reset", "demote", "remove"},
	)
	demotion := rapid.IntRange(0, 3).Draw(t, "partition with a demotion")
	for partition := range rapid.IntRange(1, 8).Draw(t, "partitions") {
		if partition == demotion {
			c.step(oneOf(t, "demoted", c.machines...), "demote")
		}
		for range rapid.IntRange(1, 4).Draw(t, "steps") {
			c.now = c.now.Add(time.Duration(rapid.IntRange(0, 1).Draw(t, "seconds")) * time.Second)
			c.step(oneOf(t, "at", c.machines...), oneOf(t, "verb", verbs...))
		}
		c.heal()
	}
	return c
}

func (c *cluster) heal() {
	for _, name := range slices.Concat(c.machines, c.machines) {
		must(c.t, c.sync("m1", name))
	}
}

func (c *cluster) step(at, verb string) {
	l, key, other := c.logs[at], c.key(at), c.id(oneOf(c.t, "other", c.machines...))
	cut := crdt.Heads{testActor("a"): testHead(2)}
	var err error

	switch verb {
	case "join", "replace":
		c.admit(at, verb == "replace")
	case "invite":
		c.grant(at, fmt.Sprint("unused", len(c.grants)))
	case "vote":
		c.vote(at, other)
	case "reset":
		err = l.ResetVoters(key, c.clock(), 7)
	case "all reset":
		for _, name := range c.machines {
			if name != at {
				c.step(name, "reset")
			}
		}
	case "demote":
		if l.Snapshot().IsManager(c.id(at)) { // not through Log.Demote: a concurrent reset can void what it checks about voters
			_, err = l.issue(key, c.clock(), Demote{Cut: cut, Compacted: []crdt.ID{{1}}})
		}
	case "remove":
		_, err = l.RemoveMachine(key, c.clock(), Remove{Machine: other, Cut: cut, Distrust: rapid.Bool().Draw(c.t, "distrust")})
	case "rename":
		_, err = l.RenameMachine(key, c.clock(), other, oneOf(c.t, "name", "x", "y"))
	case "user":
		if c.locked {
			_, err = l.ChangeUser(key, c.clock(), anyUserChange(c.t))
		} else {
			_, err = l.Lock(key, c.clock(), c.lockOf("alice"))
			c.locked = err == nil
		}
	}
	c.t.Logf("%s: %s: %v", at, verb, err)
}

func (c *cluster) tokenKey(name string) ed25519.PrivateKey { return c.key("token of " + name) }

func (c *cluster) grant(at, token string) bool {
	b := Grant{TokenKey: publicOf(c.tokenKey(token)), Sponsor: c.id(at), ExpiresUnixMillis: maxMillis}
	b.Member = oneOf(c.t, "member", false, false, true)
	rec, err := c.logs[at].issue(c.key(at), c.clock(), b)
	if err == nil {
		c.grants[token], c.asMember[token] = rec, b.Member
	}
	return err == nil
}

// redemption returns the request of a machine with a token.
func (c *cluster) redemption(machine, name, token string) Redemption {
	pub, key := publicOf(c.key(machine)), c.tokenKey(token)
	proof := ed25519.Sign(key, proofContent(c.logs["m1"].Cluster(), pub, name, [32]byte{}))
	request := JoinRequest{PublicKey: pub, Name: name, TokenKey: publicOf(key), Proof: proof, ClockUnixMillis: uint64(c.now.UnixMilli())}
	return Redemption{Request: request, PeerKey: pub, Now: c.now}
}

// admit lets a machine join. A replacement is a machine with a new disk, and so with a new key and new actors.
func (c *cluster) admit(at string, replace bool) {
	l, machine := c.logs[at], fmt.Sprint("m", len(c.grants)+2)
	if len(c.machines) == MaxVoters || !c.grant(at, machine) {
		return
	}

	name := oneOf(c.t, "name", machine, machine, "x")
	if replace {
		name = oneOf(c.t, "replaced", c.machines...)
	}
	r := c.redemption(machine, name, machine)
	r.Request.Replace, r.Replace = replace, &Replacement{Cut: crdt.Heads{testActor("a"): testHead(2)}}
	if _, err := l.Redeem(c.key(at), r); err == nil {
		c.logs[machine] = copyOf(c.t, l.Genesis(), l.Since(0))
		c.machines = append(c.machines, machine)
	}
}

// vote lets a voter propose the set that gives a manager a new seat, or takes that of any other machine.
func (c *cluster) vote(at string, other crdt.MachineID) {
	s := c.logs[at].Snapshot()
	set := s.Voters()
	if _, seated := set.Seat(c.id(at)); !seated || !s.IsManager(c.id(at)) || c.decided[set.ID()] {
		return
	}

	next := set.Without(other)
	if s.IsManager(other) {
		next = set.With(Seat{other, set.Epoch})
	}
	by := []string{at}
	for _, name := range rapid.Permutation(c.machines).Draw(c.t, "voters") {
		if _, seated := set.Seat(c.id(name)); seated && name != at && len(by) < s.Majority(set) && !s.WasRemoved(c.id(name)) {
			by = append(by, name)
		}
	}
	c.decided[set.ID()] = c.logs[at].PublishVoters(c.key(at), c.clock(), c.voted(next, by...)) == nil
}

func anyUserChange(t *rapid.T) UserChange {
	keys := rapid.SliceOfN(rapid.SampledFrom([]string{"alice's key", "b", "token c"}), 0, 1)
	roles := rapid.SliceOfN(rapid.SampledFrom([]Role{{Name: AdminRole}, {Name: "viewer", Namespace: "shop"}}), 0, 1)
	verb := oneOf(t, "change", "create", "change", "remove")
	return UserChange{
		Name: oneOf(t, "user", "bob", "alice", RecoveryUser), Create: verb == "create", Remove: verb == "remove",
		ExpiresUnixMillis: oneOf[uint64](t, "expires", 0, 1),
		AddKeys:           keys.Draw(t, "add"), DropKeys: keys.Draw(t, "drop"),
		AddRoles: roles.Draw(t, "grant"), DropRoles: roles.Draw(t, "revoke"),
	}
}

func (c *cluster) tokenNames() []string { return slices.Sorted(maps.Keys(c.grants)) }
