package identity

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
)

func inviteAsMember(t *testing.T, w *world, token string) {
	t.Helper()
	in := Invitation{Sponsor: w.id("m0"), Addresses: []string{"[fd00::1]:7946"}, Now: w.now, Life: time.Hour, Member: true}
	made, _, err := w.logs["m0"].Invite(w.key("m0"), in, w)
	must(t, err)
	w.tokens[token] = made
}

func TestOlderProgramsCannotReadTheHelloOfAClusterWithRanks(t *testing.T) {
	w, _ := longChain(t, 1)
	inviteAsMember(t, w, "t")
	h, err := w.logs["m0"].Hello(publicOf(w.key("m0")))
	must(t, err)

	for _, h.Users = range []bool{false, true} {
		for _, version := range []byte{messageVersion, usersVersion} {
			if _, err := openMessage(h.Bytes(), version, MaxHello); err == nil || !strings.Contains(err.Error(), "upgrade the older") {
				t.Errorf("a program of version %d: %v", version, err)
			}
		}
		if got, err := ParseHello(h.Bytes()); err != nil || !got.Ranks || got.Users != h.Users {
			t.Errorf("with users %v, the hello has ranks %v and users %v: %v", h.Users, got.Ranks, got.Users, err)
		}
	}
}

func TestAReleaseWithOpenDefaultsCannotJoinAClosedCluster(t *testing.T) {
	w, _ := longChain(t, 1)
	h, err := w.logs["m0"].Hello(publicOf(w.key("m0")))
	must(t, err)
	h.Closed = true

	for _, h.Ranks = range []bool{false, true} {
		h.Users = !h.Ranks
		if _, err := openMessage(h.Bytes(), ranksVersion, MaxHello); err == nil || !strings.Contains(err.Error(), "upgrade the older") {
			t.Errorf("a program of version %d: %v", ranksVersion, err)
		}
		if got, err := ParseHello(h.Bytes()); err != nil || !got.Closed || got.Ranks != h.Ranks || got.Users != h.Users {
			t.Errorf("with ranks %v, the hello has ranks %v and users %v: %v", h.Ranks, got.Ranks, got.Users, err)
		}
	}
}

func TestAMembersTokenReplacesOnlyMembers(t *testing.T) {
	w, _ := longChain(t, 2)
	must(t, w.sync("m0", "m1"))
	inviteAsMember(t, w, "t")
	if _, err := w.join(joining{machine: "a", name: "m1", token: "t", at: "m0", replace: true, silent: true}); CodeOf(err) != api.NameTaken {
		t.Fatalf("replacing a manager: %v", err)
	}

	_, err := w.join(joining{machine: "a", token: "t", at: "m0"})
	must(t, err)
	inviteAsMember(t, w, "u")
	_, err = w.join(joining{machine: "b", name: "a", token: "u", at: "m0", replace: true, silent: true})
	must(t, err)
}

func TestOnlyAManagerInheritsLabels(t *testing.T) {
	w, _ := longChain(t, 1)
	inviteAsMember(t, w, "t")
	inviteAsMember(t, w, "u")
	must(t, w.invite("m0", "m0", "v", time.Hour))

	for _, step := range []struct {
		what string
		joining
		want string
	}{
		{"a member", joining{machine: "a", token: "t", labelled: true}, api.NameTaken},
		{"the same token, without labels", joining{machine: "a", token: "t"}, ""},
		{"a repetition after a lost answer", joining{machine: "a", token: "t", labelled: true}, ""},
		{"a member replaces it", joining{machine: "b", name: "a", token: "u", replace: true, silent: true, labelled: true}, api.NameTaken},
		{"a manager replaces it", joining{machine: "c", name: "a", token: "v", replace: true, silent: true, labelled: true}, ""},
	} {
		step.at = "m0"
		if _, err := w.join(step.joining); CodeOf(err) != step.want || (err == nil) != (step.want == "") {
			t.Errorf("%s: %v, want %q", step.what, err, step.want)
		}
	}
}

func TestTheWarningAboutTwoMachinesCountsManagers(t *testing.T) {
	for managers, want := range map[int]string{1: "", 2: "This cluster has two managers", 3: ""} {
		w, last := longChain(t, managers)
		must(t, w.sync("m0", last))
		inviteAsMember(t, w, "t")
		warning, err := w.join(joining{machine: "a", token: "t", at: "m0"})
		if got, _, _ := strings.Cut(warning, ","); err != nil || got != want {
			t.Errorf("%d managers and a member: %q, %v", managers, warning, err)
		}
	}
}

func TestAMembersKeyRestoresNothing(t *testing.T) {
	w, _ := longChain(t, 1)
	inviteAsMember(t, w, "t")
	_, err := w.join(joining{machine: "a", token: "t", at: "m0"})
	must(t, err)

	err = w.logs["a"].Restore(w.key("a"), Successor{Key: w.key("new"), Name: "new", Token: 1}, w.now, w)
	if err == nil || !strings.Contains(err.Error(), "restore one that a manager has made") {
		t.Error(err)
	}
}
