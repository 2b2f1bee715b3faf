//go:build system

package e2e

import (
	"errors"
	"net/netip"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// onlyOnePort lets the laptops reach TCP port 7947 and nothing else, and lets nothing reach them.
const onlyOnePort = `table inet oneport {
	chain out {
		type filter hook output priority 0; policy drop
		oif lo accept
		icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept
		tcp dport 7947 accept
		meta l4proto tcp reject with tcp reset
	}
	chain in {
		type filter hook input priority 0; policy drop
		iif lo accept
		icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept
		ct state established,related accept
	}
}`

// closeOtherPorts puts the laptops behind a firewall until the test ends.
func (c *cluster) closeOtherPorts(t *testing.T) {
	t.Helper()
	c.nft(t, c.lab.Nodes()+1, onlyOnePort)
	t.Cleanup(func() { c.nft(t, c.lab.Nodes()+1, "delete table inet oneport") })
}

// examplesOf returns the YAML examples of a page of the guide.
func examplesOf(t *testing.T, page string) (list []string) {
	text := string(readFile(t, "../../docs/guide/"+page))
	for _, block := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(text, -1) {
		list = append(list, block[1])
	}
	return list
}

// start runs a command until the test ends, and returns all that it prints.
func (l *laptop) start(t *testing.T, line string) *safeBuffer {
	t.Helper()
	var printed safeBuffer
	cmd := l.command(t.Context(), line)
	cmd.Stdout, cmd.Stderr = &printed, &printed
	check(t, l.within(cmd.Start))
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has killed it
	return &printed
}

// forward forwards a port of the laptop until the test ends, and returns the answer of the program behind it.
func (l *laptop) forward(t *testing.T, to string) string {
	t.Helper()
	printed := l.start(t, "forward "+to+" 0:8080")
	until(t, "forward listens", func() bool { return forwarding.MatchString(printed.String()) })
	body, err := get(clientAt(l.within, netip.MustParseAddrPort(forwarding.FindString(printed.String()))), "http://localhost/")
	check(t, err)
	return body
}

// plans checks that the plan of a file has a change.
func (l *laptop) plans(t *testing.T, file, change string) {
	t.Helper()
	says(t, l.run(t, "", "plan -f "+file).String(), "exit code 2", change)
}

// gettingStarted runs the commands of that guide, but for those that create a lab or add machines over SSH.
func gettingStarted(t *testing.T, alice *laptop) {
	examples := examplesOf(t, "start.md")
	greeter, website, notes := examples[0], examples[1], examplesOf(t, "volumes.md")[0]
	file := func(name, text string) string { return writeFile(t, filepath.Join(alice.home, name), []byte(text)) }

	archive := alice.c.archive(helloImage)
	alice.works(t, string(readFile(t, archive)), "image load -f -", helloImage)
	alice.works(t, "", "image load -f "+archive, helloImage)
	alice.works(t, "", "apply -f "+file("greeter.yaml", greeter), "deployment/greeter created")
	alice.works(t, "", "apply -f "+file("notes.yaml", notes), "deployment/notes created")
	alice.works(t, "", "apply -f "+file("website.yaml", website), "site/web created")
	compose := file("cafe/compose.yaml", "services: {till: {image: '"+helloImage+"', restart: always}}")
	alice.plans(t, compose, "deployment/cafe/till: created")
	alice.works(t, "", "apply -f "+compose, "till created")

	alice.works(t, "", "wait greeter")
	hasLines(t, alice.run(t, "", "status").out, "deployment/greeter converged ready .*") // its exit code also covers the others
	alice.works(t, "", "get pods -o wide", "greeter-")
	logs := alice.start(t, "logs greeter -f --all")
	says(t, alice.forward(t, "greeter"), "hello from greeter-")
	until(t, "the output of the pods arrives", func() bool { return strings.Contains(logs.String(), " | ") })
	dashboardAnswers(t, alice)

	changed := strings.Replace(greeter, "GREETING: hello", "GREETING: salut", 1)
	alice.plans(t, file("greeter.yaml", changed), "salut")
	alice.works(t, "", "apply -f "+file("greeter.yaml", changed), "changed")
	alice.works(t, "", "apply -f "+file("greeter.yaml", strings.Replace(changed, helloImage, "localhost/missing:1", 1)), "changed")
	until(t, "why names the image", func() bool { return strings.Contains(alice.run(t, "", "why greeter").out, "localhost/missing:1") })
	alice.works(t, "", "history greeter", "user:alice")
	alice.works(t, "", "rollback greeter", "deployment/greeter")

	alice.works(t, "", "wait deployment/web deployment/notes")
	filesAreCopied(t, alice)
	siteIsBehindTheFirewall(t, alice)
	says(t, alice.run(t, "", "why machine/m2").out, "machine/m2")
	alice.works(t, "", "delete deployment/greeter deployment/web deployment/notes site/web site/greeter")
	alice.works(t, "", "delete -f "+compose)
}

// dashboardAnswers fetches the page of `peer dashboard`. TestDashboard uses it with a browser.
func dashboardAnswers(t *testing.T, l *laptop) {
	link := l.dashboard(t)
	page, err := get(clientAt(l.within, netip.MustParseAddrPort(forwarding.FindString(link))), link)
	check(t, err)
	says(t, page, "<html")
}

func filesAreCopied(t *testing.T, l *laptop) {
	const inVolume = "deployment/notes:/data/note"
	sent, back := writeFile(t, filepath.Join(l.home, "note"), []byte("kept")), filepath.Join(l.home, "back")
	l.works(t, "", "cp "+sent+" "+inVolume)
	l.works(t, "", "cp "+inVolume+" "+back)
	says(t, string(readFile(t, back)), "kept")
}

// siteIsBehindTheFirewall shows that port 80 of m2 is open for another machine, and closed for the laptops.
func siteIsBehindTheFirewall(t *testing.T, l *laptop) {
	site := netip.AddrPortFrom(l.c.lab.Address(2), 80)
	fromMachine := clientAt(func(f func() error) error { return l.c.lab.Within(3, f) }, site)
	until(t, "the site answers", func() bool {
		body, _ := get(fromMachine, "http://m2/")
		return strings.Contains(body, "hello from web-")
	})

	if body, err := get(clientAt(l.within, site), "http://m2/"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("port 80 is not closed for the laptop: %q, %v", body, err)
	}
}

// usersGuide runs the commands of that guide which the other parts of TestUsers leave out.
func usersGuide(t *testing.T, alice, bob *laptop) {
	c := alice.c
	second := c.laptop(t, "ed25519")
	invitation := loginLine(t, alice.works(t, "", "user add bob --key "+second.publicKey()))
	second.works(t, "", invitation+" "+c.lab.Address(3).String(), "logged in as bob")
	second.works(t, "", "get pods", "web")
	alice.works(t, "", "user remove bob --key "+second.publicKey(), "keys: 1")
	until(t, "the second key is refused", func() bool { return strings.Contains(second.run(t, "", "get pods").err, "belongs to no user") })
	bob.plans(t, writeFile(t, filepath.Join(bob.home, "report.yaml"), []byte(examplesOf(t, "security.md")[0])), "job/shop/report: created")

	alice.works(t, "", "user grant bob viewer")
	bob.works(t, "", "get pod/hidden")
	bob.works(t, "", "metrics", "starling_")
	bob.works(t, "", "machine rtt", "m2")
	if a := bob.run(t, "", "doctor"); a.out == "" || strings.Contains(a.err, "may not") { // its verdict depends on the computer
		t.Errorf("peer doctor: %v", a)
	}
	alice.works(t, "", "user revoke bob viewer")
	alice.works(t, "", "history --audit --since 24h", "user:alice", "revokes viewer")

	token := alice.works(t, "", "user token balanced --role operator --namespace shop --ttl 90d --address "+c.lab.Address(2).String())
	second.with(token.out).works(t, "", "get pods", "web")
}
