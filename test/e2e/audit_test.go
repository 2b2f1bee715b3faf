//go:build system

package e2e

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// hasLines fails the test unless each pattern matches a whole line of a table. A space in a pattern stands for any number.
func hasLines(t *testing.T, table string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(`(?m)^` + strings.ReplaceAll(pattern, " ", " +") + ` *$`).MatchString(table) {
			t.Errorf("no line is like %q:\n%s", pattern, table)
		}
	}
}

// auditShowsWhoDidWhat follows the other parts of TestUsers, and looks at their traces.
func auditShowsWhoDidWhat(t *testing.T, alice, bob *laptop) {
	c := alice.c
	bob.works(t, "", "exec pod/shop/web -- /bin/hello --get http://[::1]:8080/?password=hunter2")
	bob.works(t, "", "run --like pod/shop/web -e A=hunter2 -- /bin/hello --exit-after 0s")
	c.must(t, 3, "secret", "reveal", "hidden", "password")
	c.must(t, 3, "invite")

	const when, remote = `20\S+Z `, ` \S+:\d+ m\d `
	for n := 1; n <= c.lab.Nodes(); n++ {
		var trail string
		until(t, "the machine has the whole trail", func() bool {
			trail = c.must(t, n, "history", "--audit")
			return strings.Contains(trail, "invite")
		})
		hasLines(t, trail,
			when+"user:bob"+remote+"change pod/shop/web revision 1",
			when+"user:root@m1 - - change pod/shop/web revision 2",
			when+"user:bob"+remote+"exec pod/shop/web /bin/hello in container app",
			when+"user:bob"+remote+`run pod/shop/web /bin/hello in container app of pod/shop/web-run-\S+`,
			when+"user:bob"+remote+"cp pod/shop/web reads app:/etc/hosts",
			when+"user:bob"+remote+"forward pod/shop/web port 8080",
			when+"user:bob"+remote+"reveal secret/shop/db password",
			when+"user:root@m3 - m3 reveal secret/hidden password",
			when+`user:root@m\d - m\d user add user/alice grants admin.*`,
			when+"user:alice"+remote+`user add user/bob grants operator in shop, adds key SHA256:\S+`,
			when+"user:alice"+remote+"user change user/bob revokes privileged",
		)
		if strings.Count(trail, " exec ") != 2 || strings.Contains(trail, "hunter2") || strings.Contains(trail, "loop:") {
			t.Errorf("the trail has more than bob's two commands, their arguments, or the changes of loops:\n%s", trail)
		}
	}

	if a := alice.works(t, "", "history user/bob --audit", "revokes privileged", "user add"); strings.Contains(a.out, "exec") {
		t.Errorf("the trail of a user has more than the changes to that user: %v", a)
	}
	refuses(t, alice.run(t, "", "history --audit --diff"), "leave out --diff")
	refuses(t, bob.run(t, "", "history --audit"), "bob may not read the audit trail", "peer user grant bob admin")
	erin := alice.add(t, "erin", "--role admin --namespace shop")
	alice.works(t, "", "user grant erin viewer")
	refuses(t, erin.run(t, "", "history pod/hidden --audit"), "erin may not read the audit trail in namespace default")
	if a := erin.works(t, "", "history --audit", "reveal", "secret/shop/db"); regexp.MustCompile("hidden|invite|user/").MatchString(a.out) {
		t.Errorf("the admin of a namespace sees more than that: %v", a)
	}
	if a := alice.works(t, "", "history pod/shop/web --audit --by user:bob", "exec"); regexp.MustCompile("reveal|root@").MatchString(a.out) {
		t.Errorf("the trail of an object and an author has more: %v", a)
	}
	if a := alice.works(t, "", "history"); strings.Contains(a.out, "audit") {
		t.Errorf("the plain history shows the trail: %v", a)
	}
}

func TestRestoreKeepsUsersAndTheirTrail(t *testing.T) {
	c := withUsers(t, 1)
	alice := c.laptop(t, "ed25519")
	alice.works(t, "", loginLine(t, c.ask(t, 1, "", "user", "add", "alice", "--key", alice.publicKey())))
	bob := alice.add(t, "bob", "--role operator --namespace shop")
	bob.works(t, "", "secret generate shop/db password")
	password := bob.works(t, "", "secret reveal shop/db password").out

	refuses(t, alice.run(t, "", "machine remove m1"), "the cluster's last machine")

	file := filepath.Join(t.TempDir(), "cluster.backup")
	refuses(t, bob.run(t, "", "backup "+file+" --to "+alice.publicKey()), "bob may not")
	alice.works(t, "", "backup "+file+" --to "+alice.publicKey())

	c, dir := newLab(t, built.peer, 1) // removes the old lab
	says(t, c.restore(t, file, "--data", filepath.Join(dir, "1/data"), "--name=m1",
		"--machine-id=lab-"+filepath.Base(dir)+"-1", "--identity", strings.TrimSuffix(alice.publicKey(), ".pub")).String(), "exit code 0")
	c.boot(t)
	c.plugInLaptops(t)
	alice.c, bob.c = c, c

	refuses(t, bob.run(t, "", "secret reveal shop/db password"), "bob waits for an admin")
	says(t, c.must(t, 1, "user", "ls"), "alice (waiting)", "recovery (waiting)")
	c.must(t, 1, "user", "confirm", "alice")
	alice.works(t, "", "user confirm bob")

	bob.works(t, "", "secret reveal shop/db password", password)
	refuses(t, bob.run(t, "", "invite"), "bob may not")
	trail := alice.works(t, "", "history --audit", " backup ").out
	if strings.Count(trail, " reveal ") != 2 {
		t.Errorf("the trail lacks the reveal before or after the restore:\n%s", trail)
	}
}
