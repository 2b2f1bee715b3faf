package identity

import (
	"slices"
	"testing"
)

func (w *world) tokenBy(creator, name string) UserChange {
	key := TokenKey(publicOf(w.key(name)))
	return UserChange{Name: name, By: creator, Create: true, AddKeys: []string{key}, AddRoles: []Role{{Name: "viewer"}}}
}

func TestATokenFromACutOffMachineEndsWithItsCreator(t *testing.T) {
	w := lockedMachines(t)
	must(t, w.changeUser("m1", UserChange{Name: "bob", Create: true}))
	must(t, w.changeUser("m1", w.tokenBy("bob", "taken")))
	must(t, w.sync("m1", "m2"))

	must(t, w.changeUser("m2", w.tokenBy("bob", "late")))
	must(t, w.changeUser("m2", w.tokenBy("late", "later")))
	must(t, w.changeUser("m2", w.tokenBy("alice", "other")))
	taken, _ := w.logs["m1"].Snapshot().Users().ByName("taken")
	must(t, w.changeUser("m1", TakeOver(taken, "alice")))
	must(t, w.changeUser("m1", UserChange{Name: "bob", Remove: true}))
	must(t, w.sync("m1", "m2"))

	for _, machine := range []string{"m1", "m2"} {
		users := w.logs[machine].Snapshot().Users()
		for name, want := range map[string]bool{"late": false, "later": false, "other": true, "taken": true} {
			if user, valid := users.ByKey(TokenKey(publicOf(w.key(name)))); valid != want || (valid && user.Creator != "alice") {
				t.Errorf("on %s, %s is valid: %t, and belongs to %q", machine, name, valid, user.Creator)
			}
		}
	}
}

func TestUsersAndTokensWaitAfterARestore(t *testing.T) {
	w := lockedMachines(t)
	must(t, w.changeUser("m1", w.tokenBy("alice", "ci")))
	log := w.logs["m1"]
	before := log.Snapshot().Users().List()

	for _, names := range [][2]string{{"m1", "second"}, {"second", "third"}} {
		must(t, log.Restore(w.key(names[0]), Successor{Key: w.key(names[1]), Name: "m1", Token: 1}, w.now, w))
		for _, old := range before {
			user, _ := log.Snapshot().Users().ByName(old.Name)
			_, admitted := log.Snapshot().Users().ByKey(old.Keys[0])
			if admitted || !slices.Equal(user.Waiting, old.Keys) || user.IsToken() != old.IsToken() {
				t.Errorf("after the restore on %s: %+v", names[1], user)
			}
		}
	}

	waiting, _ := log.Snapshot().Users().ByName("ci")
	_, err := log.ChangeUser(w.key("third"), w.clock(), UserChange{Name: "ci", By: "root@m1", AddKeys: waiting.Waiting})
	must(t, err)
	if user, admitted := log.Snapshot().Users().ByKey(waiting.Waiting[0]); !admitted || len(user.Waiting) > 0 || user.Creator != "alice" {
		t.Errorf("after its confirmation: %+v", user)
	}
}
