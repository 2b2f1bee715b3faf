package users

import (
	"crypto/ed25519"
	"crypto/rand"
	"fmt"
	"slices"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/peer/identity"
)

// team is a cluster with the admins alice and bob. Bob has made the token ci, ci has made preview, and alice has made backup.
type team struct {
	*testing.T
	log *identity.Log
	key ed25519.PrivateKey
}

func newTeam(t *testing.T) team {
	c := team{T: t}
	c.key = c.newKey()
	clock := identity.ClockAt(time.Now())
	config := identity.BeginConfig{Name: "c", MachineName: "m1", RootKey: c.newKey(), MachineKey: c.key, Clock: clock}
	log, err := identity.Begin(config, rand.Reader)
	c.must(nil, err)
	c.log = log

	admin := func(name string) identity.UserChange {
		return identity.UserChange{Name: name, Create: true, AddKeys: []string{name}, AddRoles: []identity.Role{{Name: identity.AdminRole}}}
	}
	c.must(log.Lock(c.key, clock, identity.Lock{Recovery: c.newKey().Public().(ed25519.PublicKey), Admin: admin("alice")}))
	c.must(log.ChangeUser(c.key, clock, admin("bob")))

	c.addToken("bob", "ci", 3*time.Hour)
	c.addToken("ci", "preview", time.Hour)
	c.addToken("alice", "backup", 2*time.Hour)
	return c
}

func (c team) must(_ any, err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c team) newKey() ed25519.PrivateKey {
	key, err := identity.NewKey(rand.Reader)
	c.must(nil, err)
	return key
}

func (c team) addToken(by, name string, ttl time.Duration) {
	c.must(c.change(by, &apiv1.ChangeUserRequest{
		Name: name, Create: true, TokenKey: c.newKey().Public().(ed25519.PublicKey), TtlMs: ttl.Milliseconds(),
		AddRoles: []*apiv1.UserRole{{Role: identity.AdminRole}},
	}))
}

func (c team) change(by string, req *apiv1.ChangeUserRequest) ([]string, error) {
	author := auth.PersonAuthor + by
	return Change(c.log, c.key, auth.Behind(author, c.log.Snapshot().Users()), author, req, time.Now())
}

// wantAdmitted checks who can log in, apart from the recovery key.
func (c team) wantAdmitted(want ...string) {
	c.Helper()
	var got []string
	for _, user := range c.log.Snapshot().Users().List() {
		if len(user.Keys) > 0 && user.Name != identity.RecoveryUser {
			got = append(got, user.Name)
		}
	}
	if !slices.Equal(got, want) {
		c.Errorf("%v can log in, want %v", got, want)
	}
}

func TestTokensEndWithTheirCreator(t *testing.T) {
	c := newTeam(t)
	ended, err := c.change("alice", &apiv1.ChangeUserRequest{Name: "bob", Remove: true})
	if fmt.Sprint(ended) != "[preview ci]" || err != nil {
		t.Errorf("ended %v, %v", ended, err)
	}
	c.wantAdmitted("alice", "backup")
}

func TestTokensThatWereTakenOverEndWithTheirNewOwner(t *testing.T) {
	c := newTeam(t)
	for _, by := range []string{"bob", "preview", "backup"} { // the first two end, and the last expires earlier
		if _, err := c.change(by, &apiv1.ChangeUserRequest{Name: "bob", Remove: true, KeepTokens: true}); err == nil {
			t.Fatalf("%s has taken over the tokens", by)
		}
	}

	c.must(c.change("alice", &apiv1.ChangeUserRequest{Name: "bob", Remove: true, KeepTokens: true}))
	c.wantAdmitted("alice", "backup", "ci", "preview")
	c.must(c.change("root@m1", &apiv1.ChangeUserRequest{Name: "alice", Remove: true}))
	c.wantAdmitted()
}

func TestARestoredClusterAdmitsOnlyTheConfirmed(t *testing.T) {
	c := newTeam(t)
	successor := identity.Successor{Key: c.newKey(), Name: "m1", Token: 1}
	c.must(nil, c.log.Restore(c.key, successor, time.Now(), rand.Reader))
	c.key = successor.Key
	c.wantAdmitted()

	c.must(c.change("root@m1", &apiv1.ChangeUserRequest{Name: "alice", Confirm: true}))
	for range 2 {
		c.must(c.change("alice", &apiv1.ChangeUserRequest{Name: "ci", Confirm: true}))
	}
	c.wantAdmitted("alice", "ci")
	if _, err := c.change("alice", &apiv1.ChangeUserRequest{Name: "nobody", Confirm: true}); err == nil {
		t.Error("an unknown user was confirmed")
	}

	c.must(c.change("alice", &apiv1.ChangeUserRequest{Name: "bob", Remove: true}))
	c.wantAdmitted("alice")
}

func TestTokensEndWithTheRoleThatCreatedThem(t *testing.T) {
	c := newTeam(t)
	viewer, admin := []*apiv1.UserRole{{Role: "viewer"}}, []*apiv1.UserRole{{Role: identity.AdminRole}}
	c.must(c.change("alice", &apiv1.ChangeUserRequest{Name: "bob", AddRoles: viewer}))
	c.must(c.change("alice", &apiv1.ChangeUserRequest{Name: "bob", DropRoles: viewer}))
	c.wantAdmitted("alice", "backup", "bob", "ci", "preview")

	c.must(c.change("alice", &apiv1.ChangeUserRequest{Name: "bob", DropRoles: admin}))
	c.wantAdmitted("alice", "backup", "bob")

	c = newTeam(t)
	c.must(c.change("alice", &apiv1.ChangeUserRequest{Name: "bob", DropRoles: admin, KeepTokens: true}))
	c.wantAdmitted("alice", "backup", "bob", "ci", "preview")
}
