package identity

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

func (w *world) lockOf(admin string) Lock {
	return Lock{Recovery: publicOf(w.key("recovery")), Level: 2, Admin: UserChange{
		Name: admin, Create: true, AddKeys: []string{admin + "'s key"}, AddRoles: []Role{{Name: AdminRole}},
	}}
}

// lockedMachines returns a world in which m1 and m2 know the user alice.
func lockedMachines(t *testing.T) *world {
	t.Helper()
	w := twoMachines(t)
	_, err := w.logs["m1"].Lock(w.key("m1"), w.clock(), w.lockOf("alice"))
	must(t, err)
	must(t, w.sync("m1", "m2"))
	return w
}

func (w *world) changeUser(at string, c UserChange) error {
	_, err := w.logs[at].ChangeUser(w.key(at), w.clock(), c)
	return err
}

// showUsers prints the users of a snapshot, except the recovery key.
func showUsers(s *Snapshot) string {
	if s.Users() == nil {
		return "no users"
	}
	var lines []string
	for _, u := range s.Users().List() {
		if u.Name != RecoveryUser {
			lines = append(lines, fmt.Sprint(u.Name, u.Keys, u.Roles))
		}
	}
	return strings.Join(lines, "; ")
}

func TestOfConcurrentChangesOfAUserTheLossWins(t *testing.T) {
	viewer, operator := []Role{{Name: "viewer"}}, []Role{{Name: "operator", Namespace: "shop"}}
	removal, again := UserChange{Remove: true}, UserChange{Create: true, AddKeys: []string{"new"}}
	newKey := UserChange{AddKeys: []string{"b"}}
	for name, tt := range map[string]struct {
		atM1, atM2 []UserChange
		want       string
	}{
		"two additions":            {[]UserChange{newKey}, []UserChange{{AddRoles: operator}}, "bob[a b] [{viewer } {operator shop}]"},
		"a key added and dropped":  {[]UserChange{{DropKeys: []string{"a"}}}, []UserChange{{AddKeys: []string{"a"}}}, "bob[] [{viewer }]"},
		"a role added and dropped": {[]UserChange{{DropRoles: viewer}}, []UserChange{{AddRoles: viewer}}, "bob[a] []"},
		"a role granted again":     {[]UserChange{{DropRoles: viewer}, {AddRoles: viewer}}, nil, "bob[a] [{viewer }]"},
		"a removal and a grant":    {[]UserChange{removal}, []UserChange{{AddRoles: operator}}, ""},
		"a namesake and a grant":   {[]UserChange{removal, again}, []UserChange{{AddRoles: operator}}, "bob[new] []"},
		"a namesake and a removal": {[]UserChange{removal, again}, []UserChange{removal}, ""},
		"a namesake":               {[]UserChange{removal, again}, nil, "bob[new] []"},
	} {
		w := lockedMachines(t)
		must(t, w.changeUser("m1", UserChange{Name: "bob", Create: true, AddKeys: []string{"a"}, AddRoles: viewer}))
		must(t, w.sync("m1", "m2"))
		for at, changes := range map[string][]UserChange{"m1": tt.atM1, "m2": tt.atM2} {
			for _, c := range changes {
				c.Name = "bob"
				must(t, w.changeUser(at, c))
			}
		}

		must(t, w.sync("m1", "m2"))
		want := strings.TrimSuffix("alice[alice's key] [{admin }]; "+tt.want, "; ")
		for at, l := range w.logs {
			if got := showUsers(l.Snapshot()); got != want {
				t.Errorf("%s: %s has %s, want %s", name, at, got, want)
			}
		}
	}
}

func TestRivalUsersOfOneNameDoNotMerge(t *testing.T) {
	w := lockedMachines(t)
	must(t, w.changeUser("m1", UserChange{Name: "ci", Create: true, AddKeys: []string{"weak"}}))
	w.now = w.now.Add(time.Second)
	must(t, w.changeUser("m2", UserChange{Name: "ci", Create: true, AddKeys: []string{"strong"}, AddRoles: []Role{{Name: AdminRole}}}))
	must(t, w.sync("m1", "m2"))

	if got := showUsers(w.logs["m2"].Snapshot()); !strings.HasSuffix(got, "ci[weak] []") {
		t.Errorf("the users are %s", got)
	}
}

func TestUserChangesThatAreRefused(t *testing.T) {
	w := lockedMachines(t)
	for want, changes := range map[string][]UserChange{
		api.AlreadyExists: {{Name: "alice", Create: true}, {Name: "bob", Create: true, AddKeys: []string{"alice's key"}}},
		api.NotFound:      {{Name: "bob", Remove: true}},
		api.Invalid: {
			{Name: "root", Create: true}, {Name: "root@m1", Create: true}, {Name: "loop-sites", Create: true}, {Name: "Bob", Create: true},
			{Name: "", Create: true}, {Name: "a*", Create: true}, {Name: "alice", AddKeys: make([]string, maxUserKeys)},
		},
	} {
		for _, c := range changes {
			if err := w.changeUser("m1", c); CodeOf(err) != want {
				t.Errorf("%+v: %v, want %s", c, err, want)
			}
		}
	}

	if err := twoMachines(t).changeUser("m1", UserChange{Name: "bob", Create: true}); CodeOf(err) != api.Invalid {
		t.Errorf("a user before the Lock: %v", err)
	}
}

func TestALogKeepsItsFirstLock(t *testing.T) {
	w := twoMachines(t)
	rival, err := w.logs["m2"].Sign(w.key("m2"), 0, w.lockOf("mallory"))
	must(t, err)
	l := w.logs["m1"]
	_, err = l.Lock(w.key("m1"), w.clock(), w.lockOf("alice"))
	must(t, err)

	if _, err := l.Add(rival.Bytes()); !errors.Is(err, ErrRivalLock) {
		t.Errorf("a backdated rival: %v", err)
	}
	if _, err := l.Lock(w.key("m1"), w.clock(), w.lockOf("bob")); CodeOf(err) != api.AlreadyExists {
		t.Errorf("a second Lock: %v", err)
	}
	if got := showUsers(l.Snapshot()); !strings.HasPrefix(got, "alice") {
		t.Errorf("the users are %s", got)
	}
}

func TestOnlyAMemberLocks(t *testing.T) {
	w := twoMachines(t)
	l := w.logs["m1"]
	_, err := l.RemoveMachine(w.key("m1"), w.clock(), Remove{Machine: w.id("m2")})
	must(t, err)

	for _, by := range []string{"m2", "root", "stranger"} {
		rec, err := l.Sign(w.key(by), w.clock(), w.lockOf("mallory"))
		must(t, err)
		if _, err := l.Add(rec.Bytes()); !errors.Is(err, ErrNonMember) || l.Snapshot().Users() != nil {
			t.Errorf("a Lock by %s: %v", by, err)
		}
	}
}

func TestTheLockRetiresTheRootKey(t *testing.T) {
	w := twoMachines(t)
	backdated, err := w.logs["m1"].Sign(w.key("root"), 0, Remove{Machine: w.id("m1")})
	must(t, err)
	lock, err := w.logs["m1"].Lock(w.key("m1"), w.clock(), w.lockOf("alice"))
	must(t, err)

	for at, order := range map[string][]Record{"m1": {backdated}, "m2": {backdated, lock}} {
		l := w.logs[at]
		for _, rec := range order {
			_, err := l.Add(rec.Bytes())
			must(t, err)
		}
		if m, _ := l.Snapshot().ByID(w.id("m1")); m.Removed || l.Snapshot().Users() == nil {
			t.Errorf("%s believes the retired root key:\n%s", at, show(l.Snapshot()))
		}
	}

	l := w.logs["m1"]
	if _, err := l.RemoveMachine(w.key("root"), w.clock(), Remove{Machine: w.id("m2")}); err == nil {
		t.Error("the retired root key has removed a machine")
	}
	_, err = l.RemoveMachine(w.key("recovery"), w.clock(), Remove{Machine: w.id("m2")})
	must(t, err)
	_, err = l.RestoreMachine(w.key("recovery"), w.clock(), w.id("m2"))
	must(t, err)
}

func TestUsersOfARemovedMachineCountOnlyBeforeItsRemoval(t *testing.T) {
	w := lockedMachines(t)
	must(t, w.changeUser("m2", UserChange{Name: "bob", Create: true}))
	must(t, w.sync("m1", "m2"))
	_, err := w.logs["m1"].RemoveMachine(w.key("m1"), w.clock(), Remove{Machine: w.id("m2")})
	must(t, err)
	must(t, w.changeUser("m2", UserChange{Name: "mallory", Create: true}))
	must(t, w.sync("m1", "m2"))

	if got, want := showUsers(w.logs["m1"].Snapshot()), "alice[alice's key] [{admin }]; bob[] []"; got != want {
		t.Errorf("the users are %s, want %s", got, want)
	}
}

// usersHistory adds a Lock to a random history, and then changes of users and machines, also by replicas that have not seen it.
func usersHistory(t *rapid.T, w *world) [][]byte {
	history(t, w)
	var machines []string
	for name := range w.logs {
		machines = append(machines, name)
	}
	slices.Sort(machines)

	pick := func(label string, from ...string) string { return rapid.SampledFrom(from).Draw(t, label) }
	first := pick("locks", machines...)
	_, _ = w.logs[first].Lock(w.key(first), w.clock(), w.lockOf("alice")) // it may have been removed
	for range rapid.IntRange(1, 20).Draw(t, "changes") {
		at, other, name := pick("at", machines...), pick("other", machines...), pick("name", "alice", "bob")
		keys, roles := []string{pick("key", "a", "b")}, []Role{{Name: pick("role", "viewer", "admin")}}
		changes := map[string]UserChange{
			"create": {Name: name, Create: true, AddKeys: keys}, "remove": {Name: name, Remove: true},
			"add": {Name: name, AddKeys: keys, AddRoles: roles}, "drop": {Name: name, DropKeys: keys, DropRoles: roles},
		}

		// Many of these calls are refused, and then leave no record.
		switch verb := pick("verb", "sync", "sync", "expel", "create", "remove", "add", "drop"); verb {
		case "sync":
			must(t, w.sync(at, other))
		case "expel":
			by := w.key(pick("by", at, "root", "recovery"))
			_, _ = w.logs[at].RemoveMachine(by, w.clock(), Remove{Machine: w.id(other), Cut: crdt.Heads{}})
		default:
			_ = w.changeUser(at, changes[verb])
		}
	}
	return allRecords(w, machines)
}

func TestUsersInAnyOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		records := usersHistory(t, w)
		g := w.logs["m0"].Genesis()
		describe := func(l *Log) string { return show(l.Snapshot()) + showUsers(l.Snapshot()) + l.Digest().String() }
		want := describe(deliver(t, g, records))

		order := rapid.Permutation(records).Draw(t, "order")
		loaded, err := LoadLog(g, order)
		must(t, err)
		for _, l := range []*Log{deliver(t, g, order), loaded} {
			if got := describe(l); got != want {
				t.Fatalf("one order gives\n%s\nanother\n%s", want, got)
			}
		}
	})
}

func TestOlderProgramsCannotReadTheHelloOfAClusterWithUsers(t *testing.T) {
	w := lockedMachines(t)
	h, err := w.logs["m1"].Hello(publicOf(w.key("m1")))
	must(t, err)
	if _, err := openMessage(h.Bytes(), messageVersion, MaxHello); err == nil || !strings.Contains(err.Error(), "upgrade the older") {
		t.Errorf("a program without users: %v", err)
	}

	must(t, w.invite("m1", "m1", "t3", time.Hour))
	_, err = w.join(joining{machine: "m3", token: "t3", at: "m1"})
	must(t, err)
	if got := showUsers(w.logs["m3"].Snapshot()); !strings.HasPrefix(got, "alice") {
		t.Errorf("the newcomer has %s", got)
	}
}
