package sim

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/sim/random"
)

// In this file some machines have the rank member, and the cluster has users. It is used if [Config.Members] is set.

// ranks is the part of a world with members.
type ranks struct {
	w      *World
	random random.Source
	// demote and attack are mean intervals between demotions, and between the acts of thieves.
	demote, attack time.Duration
	// asked holds the machines that a person has asked to demote themselves.
	asked map[*machine]bool
	// stolen holds the members whose keys a thief has. Their own peers continue.
	stolen map[*machine]bool
}

// anchorIndex is the machine that is neither demoted nor removed, so that the cluster keeps a manager. It admits newcomers.
const anchorIndex = 1

// The users of a world with members. The second one is removed before the storm.
const adminUser, removedUser = "alice", "mallory"

func newRanks(w *World) *ranks {
	r := &ranks{w: w, random: random.New(w.cfg.Seed, "ranks"), asked: map[*machine]bool{}, stolen: map[*machine]bool{}}
	if w.cfg.Members && !w.cfg.Calm {
		r.demote = sometimes(r.random, 0.7, 2*time.Second, 15*time.Second)
		r.attack = sometimes(r.random, 0.7, 50*time.Millisecond, time.Second)
		w.weather.edit /= 2 // members refuse their share
		w.weather.roll = r.random.Chance(0.25) && !w.cfg.Volumes
	}
	return r
}

// isAnchor reports whether a machine must stay a manager.
func (r *ranks) isAnchor(m *machine) bool { return r.w.cfg.Members && m.index == anchorIndex }

// mayBeDemoted reports whether a machine is a manager that people may demote, or have. Such a machine neither forks its logs nor
// makes false statements about them, since a demotion presumes that it was honest so far.
func (r *ranks) mayBeDemoted(m *machine) bool {
	return r.w.cfg.Members && !r.isAnchor(m) && (r.asked[m] || !knowsAsMember(m, m))
}

// manager returns the machine at which a person makes a change that a member would refuse: the given one, or else the anchor.
func (r *ranks) manager(m *machine) *machine {
	if !r.w.cfg.Members {
		return m
	}
	return r.w.machines[anchorIndex]
}

// invite admits the machine with a number by a grant. The last of the first machines is always a member.
func (r *ranks) invite(log *identity.Log, i int, now time.Time) error {
	w, sponsor := r.w, anchorIndex
	if i < w.cfg.Peers {
		sponsor = 0
	}
	by, key := newKey(w.cfg.Seed, machineName(sponsor)), newKey(w.cfg.Seed, machineName(i))
	secret := sha256.Sum256(binary.BigEndian.AppendUint64(nil, r.random.Uint64()))
	token, _, err := log.Invite(by, identity.Invitation{
		Sponsor: identity.IDOf(publicOf(by)), Addresses: []string{"192.0.2.1:7947"}, Now: now, Life: time.Hour,
		Member: i != anchorIndex && (i == w.cfg.Peers-1 || r.random.Chance(0.4)),
	}, bytes.NewReader(secret[:]))
	if err != nil {
		return err
	}

	hello, err := log.Hello(publicOf(by))
	if err != nil {
		return err
	}
	request, err := identity.Newcomer{Token: token, Key: key, Name: machineName(i)}.Request(hello, publicOf(by), [32]byte{}, now)
	if err != nil {
		return err
	}
	_, err = log.Redeem(by, identity.Redemption{Request: request, PeerKey: publicOf(key), Now: now})
	return err
}

// addUsers turns users on, and adds and removes a second one.
func (r *ranks) addUsers(log *identity.Log) error {
	key, clock := newKey(r.w.cfg.Seed, machineName(0)), identity.ClockAt(r.w.clockAt(0))
	_, err := log.Lock(key, clock, identity.Lock{Recovery: publicOf(newKey(r.w.cfg.Seed, "recovery")), Admin: r.newAdmin(adminUser)})
	for _, change := range []identity.UserChange{r.newAdmin(removedUser), {Name: removedUser, Remove: true}} {
		if err == nil {
			_, err = log.ChangeUser(key, clock, change)
		}
	}
	return err
}

func (r *ranks) newAdmin(name string) identity.UserChange {
	key := identity.TokenKey(publicOf(newKey(r.w.cfg.Seed, name)))
	return identity.UserChange{Name: name, Create: true, AddKeys: []string{key}, AddRoles: []identity.Role{{Name: identity.AdminRole}}}
}

// begin starts demotions and thefts.
func (r *ranks) begin() {
	r.w.every(r.demote, r.random, r.demoteOne)
	r.w.every(r.attack, r.random, r.misuse)
}

// demoteOne asks a manager to demote itself. A person asks again only after a refusal.
func (r *ranks) demoteOne() {
	w := r.w
	m := random.Pick(r.random, w.members())
	if m.core == nil || r.asked[m] || r.isAnchor(m) {
		return
	}

	r.asked[m] = true
	w.people.last++
	w.people.waiting[w.people.last] = asked{m, "demote", func(a peer.Answer) {
		if r.asked[m] = a.Err == nil; a.Err == nil {
			w.say("%s is demoted", m.name)
			w.sometimes("a manager is demoted")
		}
	}}
	m.post(peer.Demote{Request: w.people.last})
}

// misuse makes a thief use the key of a member. A demoted machine is stolen only when all running peers know its rank.
func (r *ranks) misuse() {
	w := r.w
	m, to := random.Pick(r.random, w.members()), random.Pick(r.random, w.members())
	if m.core == nil || to.core == nil || m == to {
		return
	}

	if !r.stolen[m] {
		trusts := func(o *machine) bool {
			return !knowsAsMember(o, m) || slices.Contains(o.core.Voters().Machines(), m.id)
		}
		if len(r.stolen) >= 2 || slices.ContainsFunc(w.running(), trusts) {
			return
		}
		w.say("%s is stolen", m.name)
		r.stolen[m] = true
	}
	thief{w: w, m: m, to: to, random: r.random}.act()
}

// knowsAsMember reports whether a running peer knows that another machine has the rank member.
func knowsAsMember(m, o *machine) bool {
	in, _ := m.core.Trust().ByID(o.id)
	return in.Member
}

// removeStolen follows the documentation: a person removes the stolen machines.
func (r *ranks) removeStolen() {
	w := r.w
	before := len(w.members())
	for _, m := range w.machines {
		if r.stolen[m] && !m.gone {
			m.gone, m.removed = true, true
			m.cutPower()
			w.check.damaged(m)
			w.net.changed()
		}
	}
	if len(w.members()) < before {
		w.forget() // only they may have had an admission
	}
}
