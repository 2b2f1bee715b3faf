package identity

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"starling.dev/starling/crdt"
)

// thief signs records with the keys of machines that have no authority.
type thief struct {
	*cluster
	// log holds the honest history, and the thief's records that a log keeps.
	log *Log
	// stolen are the keys of members, also demoted and removed ones, and madeUp those that these have admitted.
	stolen, madeUp []string
	// removedManagers maps the keys of removed managers to their removal.
	removedManagers map[string]crdt.ID
	// inherited maps a machine to the removals of the managers whose stolen keys made it a manager, also through other machines.
	// It is as dangerous as these keys.
	inherited map[crdt.MachineID][]crdt.ID
	// records may arrive at any time. late ones arrive after the demotions, since a machine trusts a demoted key until it hears of that.
	records, late [][]byte
	// left holds the machines that have removed themselves, as members may.
	left map[string]bool
}

// draft is a record before it is signed.
type draft struct {
	by      string
	parents []crdt.ID
}

// forgers returns a generator of bodies for each kind of record.
func (th *thief) forgers() map[Kind]func(*draft) Body {
	return map[Kind]func(*draft) Body{
		KindAdmit:       func(d *draft) Body { return th.admission(d) },
		KindGrant:       func(d *draft) Body { return th.anyGrant(d, false) },
		KindMemberGrant: func(d *draft) Body { return th.anyGrant(d, true) },
		KindVoters:      func(d *draft) Body { return th.voters(d) },
		KindRemove:      func(d *draft) Body { return th.removal(d) },
		KindReplace:     func(d *draft) Body { return Replace{th.admission(d), th.removal(d)} },
		KindRename:      func(*draft) Body { return Rename{th.id(th.anyone()), th.anyName()} },
		KindLock:        func(*draft) Body { return Lock{Recovery: publicOf(th.key(th.anyone())), Admin: anyUserChange(th.t)} },
		KindUser:        func(*draft) Body { return anyUserChange(th.t) },
		KindDemote:      func(*draft) Body { return Demote{Cut: th.anyCut(), Compacted: []crdt.ID{{2}}} },
		laterKind:       func(*draft) Body { return Unknown{Kind: laterKind, Raw: []byte("later")} },
	}
}

const laterKind Kind = 255

// knownKinds returns the kinds that the decoder knows.
func knownKinds() (kinds []Kind) {
	for kind := Kind(1); kind < laterKind; kind++ {
		body, _ := decodeBody(kind, nil)
		if _, unknown := body.(Unknown); !unknown {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

func TestTheThiefSignsEveryKindOfRecord(t *testing.T) {
	forgers := new(thief).forgers()
	for _, kind := range knownKinds() {
		if forgers[kind] == nil {
			t.Errorf("thief.forgers has no generator of %s records", kind)
		}
	}
}

// steal returns a thief who has signed some records.
func steal(c *cluster) *thief {
	honest := c.logs["m1"]
	th := &thief{cluster: c, log: copyOf(c.t, honest.Genesis(), honest.Since(0))}
	th.removedManagers, th.left = map[string]crdt.ID{}, map[string]bool{}
	th.inherited = map[crdt.MachineID][]crdt.ID{}
	var signers []string
	for _, name := range c.machines {
		m, _ := honest.Snapshot().ByID(c.id(name))
		switch {
		case !oneOf(c.t, "steal "+name, true, true, true, true, false):
			continue
		case m.Member || c.asMember[name]:
			th.stolen = append(th.stolen, name)
		case m.Removed:
			th.removedManagers[name] = m.Removal
		default:
			continue
		}
		signers = append(signers, name)
	}
	if len(signers) == 0 {
		return th
	}

	kinds := oneOf(c.t, "kinds", []Kind{KindVoters, KindVoters, KindRemove, KindAdmit, KindVoters}, append(knownKinds(), laterKind))
	for range rapid.IntRange(4, 24).Draw(c.t, "forgeries") {
		d := &draft{by: oneOf(c.t, "by", slices.Concat(signers, th.madeUp)...)}
		kind := oneOf(c.t, "kind", kinds...)
		if th.chooseParents(d, kind) {
			th.sign(d, th.forgers()[kind](d))
		}
	}
	return th
}

// chooseParents reports false for the records by which the key of a removed manager stays dangerous.
func (th *thief) chooseParents(d *draft, kind Kind) bool {
	d.parents = th.log.Heads()
	if oneOf(th.t, "backdate", true, true, false) {
		admitted := th.log.nodes[th.log.admits[th.id(d.by)][0]]
		d.parents = []crdt.ID{admitted.rec.id, th.log.nodes[rapid.IntRange(0, th.log.Len()-1).Draw(th.t, "parent")].rec.id}
	}

	if kind == KindRemove || kind == KindReplace || kind == KindLock { // it could pretend not to know of a removal
		d.parents = append(d.parents, th.removalsBehind(d.by)...)
	}
	if _, wasManager := th.removedManagers[d.by]; !wasManager {
		return true
	}
	switch kind {
	case KindDemote:
		return false
	case KindMemberGrant: // it could turn ranks on
		return th.log.Snapshot().HasRanks()
	}
	return true
}

// removalsBehind returns the removals of the managers whose authority a key can claim.
func (th *thief) removalsBehind(name string) []crdt.ID {
	removals := slices.Clone(th.inherited[th.id(name)])
	if removal, wasManager := th.removedManagers[name]; wasManager {
		removals = append(removals, removal)
	}
	slices.SortFunc(removals, crdt.ID.Compare)
	return slices.Compact(removals)
}

// sign signs a record with any stamp, and reports whether a log keeps it.
func (th *thief) sign(d *draft, body Body) (Record, bool) {
	rec, err := SignRecord(th.log.Cluster(), th.key(d.by), d.parents, oneOf(th.t, "stamp", 0, th.clock(), maxStamp), body)
	must(th.t, err)
	if (rec.Kind == KindDemote || rec.Kind == KindLock) && !th.asMember[d.by] {
		th.late = append(th.late, rec.raw)
	} else {
		th.records = append(th.records, rec.raw)
	}
	if _, err := th.log.AddVerified(rec); err != nil {
		return rec, false
	}

	if r, removes := body.(Remove); removes && r.Machine == th.id(d.by) && slices.Contains(th.stolen, d.by) {
		demotion := th.log.Snapshot().judge.demotions[r.Machine]
		th.left[d.by] = th.left[d.by] || th.asMember[d.by] || covers(th.log, rec.id, demotion)
	}
	if a, admits := admission(body); admits && !th.log.Snapshot().judge.admitsMember(th.log.index[rec.id]) {
		th.inherited[IDOf(a.PublicKey)] = append(th.inherited[IDOf(a.PublicKey)], th.removalsBehind(d.by)...)
	}
	if a, admits := admission(body); admits && th.removedManagers[d.by].IsZero() {
		for _, name := range []string{"false1", "false2", "false3"} {
			if th.id(name) == IDOf(a.PublicKey) && !slices.Contains(th.madeUp, name) {
				th.madeUp = append(th.madeUp, name)
			}
		}
	}
	return rec, true
}

func (th *thief) anyone() string {
	return oneOf(th.t, "subject", slices.Concat([]string{"false1", "false2"}, th.machines, []string{"false3", "root"})...)
}

func (th *thief) anyName() string {
	return oneOf(th.t, "name", append([]string{"x", "late"}, th.machines...)...)
}

func (th *thief) anyCut() crdt.Heads {
	a, b := testActor("a"), testActor("b")
	return oneOf(th.t, "cut", nil, crdt.Heads{a: testHead(1)}, crdt.Heads{a: testHead(9), b: testHead(9)})
}

func (th *thief) removal(d *draft) Remove {
	return Remove{
		Machine: th.id(oneOf(th.t, "removed", d.by, th.anyone())), Reason: oneOf(th.t, "reason", "", restoredReason),
		Distrust: rapid.Bool().Draw(th.t, "distrust"), Cut: th.anyCut(),
	}
}

// anyGrant may copy the public key of an honest token.
func (th *thief) anyGrant(d *draft, member bool) Grant {
	token := oneOf(th.t, "token", append(th.tokenNames(), "thief")...)
	return Grant{TokenKey: publicOf(th.tokenKey(token)), Sponsor: th.id(oneOf(th.t, "sponsor", d.by, th.anyone())), Member: member}
}

// admission uses a grant of the thief's own, or the token with which the issuer joined.
func (th *thief) admission(d *draft) Admit {
	token := d.by
	grant, joined := th.grants[token]
	if !joined || rapid.Bool().Draw(th.t, "own grant") {
		token = "thief"
		member := th.log.Snapshot().HasRanks() && rapid.Bool().Draw(th.t, "member")
		grant, _ = th.sign(d, Grant{TokenKey: publicOf(th.tokenKey(token)), Sponsor: th.id(d.by), Member: member})
	}
	d.parents = append(d.parents, grant.id)
	return th.redemption(th.anyone(), th.anyName(), token).admit(grant.id)
}

// voters restates a set, or makes up a successor. It copies the set's votes, or adds those of the thief's keys.
func (th *thief) voters(d *draft) Voters {
	positions := slices.Clone(th.log.Snapshot().judge.voters)
	slices.Reverse(positions)
	nd := th.log.nodes[oneOf(th.t, "set", positions...)]
	b := nd.rec.Body.(Voters)

	switch how := oneOf(th.t, "how", "restate", "succeed", "copy", "invent"); how {
	case "copy":
		for _, v := range b.Votes {
			d.parents = append(d.parents, th.log.nodes[th.log.admits[v.Machine][0]].rec.id)
		}
		return b
	case "succeed", "invent":
		b.VoterSet = VoterSet{Epoch: b.Epoch, Seats: []Seat{{th.id(oneOf(th.t, "seat", d.by, th.anyone())), 7}}}
		b.VoterSet = b.With(Seat{th.id(oneOf(th.t, "seat", d.by, th.anyone())), 7})
		b.Previous = nd.voters
		if how == "invent" {
			b.Epoch, b.Previous = oneOf[uint64](th.t, "epoch", 0, 1, b.Epoch, 1000), oneOf(th.t, "previous", crdt.ID{}, crdt.ID{1}, nd.voters)
		}
	}

	var by []string
	for _, name := range slices.Concat(th.stolen, th.madeUp) {
		if len(by) < MaxVoters && oneOf(th.t, fmt.Sprint("vote of ", name), true, true, true, false) {
			by = append(by, name)
			d.parents = append(d.parents, th.log.nodes[th.log.admits[th.id(name)][0]].rec.id)
		}
	}
	return th.voted(b.VoterSet, by...)
}
