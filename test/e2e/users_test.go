//go:build system

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/netstack/linux/lan"
	"starling.dev/starling/sim/lab"
)

// laptop is a person's computer on the LAN of a lab. It is no machine of the cluster, and has an SSH key in its home.
type laptop struct {
	c    *cluster
	home string
	env  []string
}

// withUsers returns a lab with laptops, for a test that turns users on.
func withUsers(t *testing.T, nodes int) *cluster {
	t.Helper()
	c, _ := newLab(t, built.peer, nodes)
	c.boot(t)
	c.plugInLaptops(t)
	return c
}

// plugInLaptops adds the network namespace of the laptops to a lab that newLab has returned.
func (c *cluster) plugInLaptops(t *testing.T) {
	t.Helper()
	wires, err := lan.New(lan.Config{Name: labName, Nodes: c.lab.Nodes() + 1})
	check(t, err)
	check(t, wires.Up(t.Context()))
}

func (c *cluster) laptop(t *testing.T, keyType string) *laptop {
	t.Helper()
	l := &laptop{c: c, home: t.TempDir()}
	check(t, os.Mkdir(filepath.Join(l.home, ".ssh"), 0o700))
	private := strings.TrimSuffix(l.publicKey(), ".pub")
	if a := finish(t, exec.CommandContext(t.Context(), "ssh-keygen", "-q", "-t", keyType, "-N", "", "-f", private)); a.code != 0 {
		t.Fatal(a)
	}
	return l
}

func (l *laptop) publicKey() string { return filepath.Join(l.home, ".ssh", "id.pub") }

// with returns the same computer with a token in its environment.
func (l *laptop) with(token string) *laptop {
	return &laptop{c: l.c, home: l.home, env: []string{"PEER_TOKEN=" + token}}
}

// within runs a function in the network of the laptops.
func (l *laptop) within(f func() error) error { return l.c.lab.Within(l.c.lab.Nodes()+1, f) }

func (l *laptop) command(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, l.c.peer, strings.Fields(line)...)
	cmd.Env = append(append(os.Environ(), "HOME="+l.home, "XDG_CONFIG_HOME=", "SSH_AUTH_SOCK="), l.env...)
	return cmd
}

func (l *laptop) run(t *testing.T, input, line string) (a answer) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), l.c.limitOf(strings.Fields(line)))
	defer cancel()
	cmd := l.command(ctx, line)
	cmd.Stdin = strings.NewReader(input)
	check(t, l.within(func() error { a = finish(t, cmd); return nil }))
	return a
}

// works runs a command that has to succeed and to say some parts, and returns its output.
func (l *laptop) works(t *testing.T, input, line string, parts ...string) answer {
	t.Helper()
	a := l.run(t, input, line)
	says(t, a.String(), append([]string{"exit code 0"}, parts...)...)
	return a
}

// loginLine returns the arguments of the login command that `peer user add` has printed.
func loginLine(t *testing.T, a answer) string {
	t.Helper()
	line := regexp.MustCompile(`login sti1-\S+`).FindString(a.err)
	if line == "" {
		t.Fatalf("this has no invitation: %v", a)
	}
	return line
}

// awaitRefusal waits until no machine admits the laptop. It tries the others if one refuses, and they may not know of a removal yet.
func (l *laptop) awaitRefusal(t *testing.T, reason string) {
	t.Helper()
	until(t, "all machines say: "+reason, func() bool { return strings.Contains(l.run(t, "", "get pods").err, reason) })
}

// add adds a user from an admin's laptop, and returns the user's own, logged in.
func (l *laptop) add(t *testing.T, name, flags string) *laptop {
	t.Helper()
	theirs := l.c.laptop(t, "ecdsa")
	added := l.works(t, "", fmt.Sprintf("user add %s --key %s %s", name, theirs.publicKey(), flags))
	theirs.works(t, "", loginLine(t, added), "logged in as "+name)
	return theirs
}

func shopPod(name, container string) string {
	const spec = "---\n{kind: Pod, namespace: shop, name: %s, spec: {containers: {app: {image: %q, %s}}}}\n"
	return fmt.Sprintf(spec, name, helloImage, container)
}

// The first user can only be added at a machine that knows all others.
func TestMachinesKnowEachOtherAfterLabUp(t *testing.T) {
	const nodes = 4
	c, _ := newLab(t, built.peer, nodes)
	check(t, c.lab.Up(t.Context()))

	for n := 1; n <= nodes; n++ {
		got, err := c.lab.Client(n).Machines(t.Context(), &apiv1.MachinesRequest{})
		check(t, err)
		known := slices.DeleteFunc(got.GetMachines(), func(m *apiv1.MachineInfo) bool { return !m.GetAlive() || m.GetVersion() == "" })
		if len(known) != nodes {
			t.Errorf("m%d knows %d of the %d machines", n, len(known), nodes)
		}
	}
}

// The laptops reach the machines through one port only.
func TestUsers(t *testing.T) {
	c := withUsers(t, 3)
	c.closeOtherPorts(t)
	alice := c.laptop(t, "ed25519")
	first := c.lab.Address(1).String()
	refuses(t, alice.run(t, "", "login "+first), "the cluster has no users")
	refuses(t, c.ask(t, 2, "", "history", "--audit"), "keeps no audit trail")
	refuses(t, c.ask(t, 2, "", "user", "add", "alice", "--key", strings.TrimSuffix(alice.publicKey(), ".pub")), "this is a private key")
	refuses(t, c.ask(t, 2, "", "user", "add", "alice", "--key", alice.publicKey(), "--role", "viewer"), "the first user is the admin")

	added := c.ask(t, 2, "", "user", "add", "alice", "--key", alice.publicKey())
	says(t, added.String(), "exit code 0", "stu1-", "user/alice added", "recovery key")
	if !strings.HasPrefix(added.out, "stu1-") {
		t.Error("a pipe gets more than the recovery key")
	}
	until(t, "the root key is gone", func() bool {
		_, err := os.Stat(filepath.Join(lab.DataDir, labName, "1/data/root.key"))
		return os.IsNotExist(err)
	})

	refuses(t, c.laptop(t, "ed25519").run(t, "", "login "+first), "none of your SSH keys")
	alice.works(t, "", "login "+first, "logged in as alice", "is remembered")
	alice.works(t, "", "login", "logged in as alice")
	elsewhere := c.laptop(t, "ed25519")
	elsewhere.works(t, "", "login "+first+" --key "+strings.TrimSuffix(alice.publicKey(), ".pub"))
	elsewhere.works(t, "", "login", "logged in as alice")
	alice.works(t, "", "user ls", "alice *", "admin", "root@m2", "recovery", "token")
	bob := alice.add(t, "bob", "--role operator --namespace shop")
	refuses(t, bob.run(t, "", "get deploy"), "in namespace default")

	t.Run("an operator works in a namespace", func(t *testing.T) { operatorWorks(t, alice, bob) })
	t.Run("other namespaces are closed", func(t *testing.T) { namespacesAreClosed(t, alice, bob) })
	t.Run("root on a machine takes a role", func(t *testing.T) { rootTakesARole(t, alice, bob) })
	t.Run("an earlier revision stays privileged", func(t *testing.T) { earlierRevisionIsPrivileged(t, alice, bob) })
	t.Run("why stops at another namespace", func(t *testing.T) { whyStopsAtANamespace(t, alice, bob) })
	t.Run("an operator deploys", func(t *testing.T) { operatorDeploys(t, alice) })
	t.Run("the admin of a namespace", func(t *testing.T) { adminOfANamespace(t, alice) })
	t.Run("the audit trail", func(t *testing.T) { auditShowsWhoDidWhat(t, alice, bob) })
	t.Run("getting started", func(t *testing.T) { gettingStarted(t, alice) })
	t.Run("the rest of the guide", func(t *testing.T) { usersGuide(t, alice, bob) })
	t.Run("a quota is full", func(t *testing.T) { quotaIsFull(t, alice, bob) })
	t.Run("rights end", func(t *testing.T) { rightsEnd(t, alice, bob) })

	c.ask(t, 1, "", "user", "remove", "alice")
	alice.awaitRefusal(t, "belongs to no user")
	alice.with(added.out).works(t, "", "user add alice --role admin --key "+alice.publicKey())

	replacement := c.laptop(t, "ed25519")
	replacement.works(t, "", loginLine(t, c.ask(t, 1, "", "user", "add", "alice", "--key", replacement.publicKey(), "--role", "admin")))
	replacement.works(t, "", "user remove recovery")
	alice.with(added.out).awaitRefusal(t, "the token was removed")

	c.laboratory(t, "kill", "1", "--peer")
	alice.works(t, "", "login", "logged in as alice")
	alice.works(t, "", "machine ls", "m1", "*")
	alice.works(t, "", "user revoke alice admin", "no admin of the cluster is left")
}

func operatorWorks(t *testing.T, alice, bob *laptop) {
	bob.works(t, shopPod("web", "args: [x]"), "apply -f -", "pod/shop/web created")
	for _, line := range []string{"wait pod/shop/web", "status", "why pod/shop/web", "logs pod/shop/web", "top", "image ls", "volume ls"} {
		bob.works(t, "", line)
	}
	bob.works(t, "", "exec pod/shop/web -- /bin/hello --get http://[::1]:8080/", "hello from web")
	bob.works(t, "", "cp pod/shop/web:/etc/hosts "+filepath.Join(t.TempDir(), "hosts"))
	says(t, bob.forward(t, "pod/shop/web"), "hello from web")
	bob.works(t, "", "secret generate shop/db password")
	bob.works(t, "", "secret reveal shop/db password")
	bob.works(t, strings.Repeat("x", secret.MaxValue), "secret set shop/large file")
	bob.works(t, "", "delete secret/shop/large --yes")

	refuses(t, bob.run(t, "", "--author alice restart pod/shop/web"), "--author")
	says(t, bob.c.apply(t, 1, "alice", shopPod("web", "args: [y]")).out, "changed")
	alice.works(t, "", "history pod/shop/web", "user:root@m1", "user:bob")
	bob.works(t, "", "rollback pod/shop/web")
	bob.works(t, "", "can bob delete pod/shop/web", "yes: bob has the role operator in namespace shop")
}

func namespacesAreClosed(t *testing.T, alice, bob *laptop) {
	hidden := podSpec{name: "hidden", args: serve}.String()
	set := regexp.MustCompile(`"changeSet": *"(\w+)"`).FindStringSubmatch(alice.works(t, hidden, "apply -f - -o json").out)
	alice.works(t, "", "wait hidden")
	alice.works(t, "", "secret generate hidden password")

	for _, line := range []string{
		"get pod/hidden", "status pod/hidden", "why pod/hidden", "logs pod/hidden", "history pod/hidden", "events pod/hidden",
		"exec pod/hidden -- /bin/hello", "cp pod/hidden:/etc/hosts " + t.TempDir(), "secret reveal hidden password", "delete pod/hidden",
		"rollback " + set[1], "apply -f -", "plan -f -",
	} {
		refuses(t, bob.run(t, hidden, line), "bob may not", "in namespace default", "An admin (alice)", "peer user grant bob")
	}
	for _, line := range []string{"get", "get pods -o json", "status", "status -o json", "history --diff", "events", "top", "get secrets"} {
		if a := bob.works(t, "", line); strings.Contains(a.String(), "hidden") {
			t.Errorf("peer %s shows another namespace: %v", line, a)
		}
	}
	for _, line := range []string{
		"invite", "machine drain m2", "machine remove m2", "user grant bob admin", "metrics", "doctor",
		"image load -f " + bob.c.archive(helloImage),
	} {
		refuses(t, bob.run(t, "", line), "bob may not")
	}
	linked := "{kind: Service, name: db, namespace: shop, spec: {select: {app: db}, local: {links: [default]}}}"
	refuses(t, bob.run(t, linked, "apply -f -"), "would offer its names", "bob may not change objects in namespace default")
	says(t, bob.run(t, "", "can bob delete pod/hidden").String(), "exit code 1", "no: bob may not change objects in namespace default")
	alice.works(t, "", "get pod/hidden", "ready")
}

func rootTakesARole(t *testing.T, alice, bob *laptop) {
	const agent = "security: {add: [NET_ADMIN]}, mounts: {c: {path: /c, config: scripts}, v: {path: /v, volume: state}}"
	const config, volume = "---\n{kind: Config, namespace: shop, name: scripts, spec: {values: {a: %s}}}\n",
		"---\n{kind: Volume, namespace: shop, name: state, spec: {type: directory}}\n"
	const backedUp = "{kind: Volume, namespace: shop, name: v, spec: {backup: {to: /etc, secret: b}}}"
	const site = "{kind: Site, namespace: %s, name: s, spec: {hosts: [%q], to: 'web:8080'}}"
	alice.works(t, fmt.Sprintf(config, "b")+volume+shopPod("agent", agent), "apply -f -")
	alice.works(t, fmt.Sprintf(site, "bank", "*.bank.example"), "apply -f -")
	alice.works(t, strings.Replace(shopPod("db", "ports: {p: 8080}, hostPorts: {p: 5432}"), "shop", "bank", 1), "apply -f -")

	for spec, why := range map[string]string{
		shopPod("p", "security: {privileged: true}"):              "security.privileged",
		shopPod("p", "mounts: {m: {path: /m, machine: /etc}}"):    "mounts.m.machine",
		shopPod("agent", "args: [x]"):                             "security.add",
		fmt.Sprintf(config, "c"):                                  "the privileged pod/shop/agent uses config/shop/scripts",
		shopPod("p", "mounts: {v: {path: /v, volume: state}}"):    "the privileged pod/shop/agent uses volume/shop/state",
		shopPod("p", "ports: {p: 8080}, hostPorts: {p: 5432}"):    "belongs to namespace bank",
		fmt.Sprintf(site, "shop", "www.bank.example"):             "belongs to namespace bank",
		"{kind: Pool, name: p, spec: {prefixes: [192.0.2.0/30]}}": "belongs to the whole cluster",
		backedUp: "backups to the directory /etc",
	} {
		refuses(t, bob.run(t, spec, "apply -f -"), why, "equals root", "peer user grant bob privileged")
	}
	refuses(t, bob.run(t, "", "exec pod/shop/agent -- /bin/hello"), "equals root")
	if a := alice.works(t, "", "get"); strings.Contains(a.out, "shop/p ") || strings.Contains(a.out, "shop/b") {
		t.Errorf("a refused change has left something: %v", a)
	}

	alice.works(t, "", "user grant bob privileged")
	bob.works(t, "", "delete pod/shop/agent")
	alice.works(t, "", "user revoke bob privileged")
	alice.works(t, "", "delete site/bank/s pod/bank/db")
}

func earlierRevisionIsPrivileged(t *testing.T, alice, bob *laptop) {
	const config = "---\n{kind: Config, namespace: shop, name: tools, spec: {values: {a: %s}}}\n"
	const agent = "---\n{kind: Deployment, namespace: shop, name: tool, spec: {containers: {app: {image: %q, %s}}}}\n"
	first := fmt.Sprintf(agent, helloImage, "security: {add: [NET_ADMIN]}, mounts: {c: {path: /c, config: tools}}")
	alice.works(t, fmt.Sprintf(config, "b")+first, "apply -f -")
	alice.works(t, "", "wait deployment/shop/tool")
	alice.works(t, fmt.Sprintf(agent, "localhost/missing:1", "args: [x]"), "apply -f -")

	refuses(t, bob.run(t, fmt.Sprintf(config, "c"), "apply -f -"), "the privileged", "uses config/shop/tools")
	refuses(t, bob.run(t, "", "roll deployment/shop/tool 0%"), "has the privileged pod/shop/tool-")
	alice.works(t, "", "scale deployment/shop/tool 0")
	until(t, "its pods are gone", func() bool { return !strings.Contains(alice.works(t, "", "get pods").out, "tool-") })
	refuses(t, bob.run(t, "", "scale deployment/shop/tool 1"), "has had spec.containers.app.security.add")
	refuses(t, bob.run(t, fmt.Sprintf(config, "c"), "apply -f -"), "the privileged deployment/shop/tool uses config/shop/tools")
	alice.works(t, "", "delete deployment/shop/tool")
}

// A pod depends on one of another namespace, which either blocks it or only has a finding.
func whyStopsAtANamespace(t *testing.T, alice, bob *laptop) {
	const depends = "spec: {dependsOn: [pod/bank/other], whenStarted: [pod/bank/other], "
	for fault, detail := range map[string]string{"command: [/confidential]": "confidential", "ports: {p: 4711}": "(4711)"} {
		alice.works(t, strings.Replace(shopPod("other", fault), "shop", "bank", 1), "apply -f -")
		bob.works(t, strings.Replace(shopPod("waits", "args: [x]"), "spec: {", depends, 1), "apply -f -")
		until(t, "an admin sees "+detail, func() bool { return strings.Contains(alice.run(t, "", "why pod/shop/waits -o json").out, detail) })

		for _, line := range []string{"why pod/shop/waits -o json", "status pod/shop/waits -o json"} {
			if a := bob.run(t, "", line); strings.Contains(a.out, detail) || !strings.Contains(a.out, "waits") {
				t.Errorf("peer %s: %v", line, a)
			}
		}
		alice.works(t, "", "delete pod/shop/waits pod/bank/other")
		alice.works(t, "", "wait pod/shop/waits pod/bank/other --for deleted")
	}
}

func operatorDeploys(t *testing.T, alice *laptop) {
	ci := alice.c.laptop(t, "ed25519").with(alice.works(t, "", "user token ci --role operator --namespace default --ttl 90d").out)
	dir, write := alice.c.workshop(t)
	write("Dockerfile", dockerfile)
	ci.works(t, "", "deploy "+dir+" --builder podman", "sent 1 of 1 layers", ": ready")
	if images := alice.works(t, "", "image ls").out; strings.Contains(images, "corner-shop:latest ") {
		t.Errorf("an operator has set a tag:\n%s", images)
	}
	refuses(t, ci.run(t, "x", "secret set registries example.com"), "all machines pull images", "peer user token NAME --role privileged")
	refuses(t, ci.run(t, "{kind: Config, name: log-shipping, spec: {values: {syslog: 'tcp://127.0.0.1'}}}", "apply -f -"),
		"send the logs of all namespaces away")
}

func adminOfANamespace(t *testing.T, alice *laptop) {
	carol := alice.add(t, "carol", "--role admin --namespace shop")
	dave := alice.add(t, "dave", "")
	refuses(t, dave.run(t, "", "get pods"), "dave may not read", "alice, carol")
	carol.works(t, "", "user grant dave viewer --namespace shop")
	dave.works(t, "", "get pods", "web")
	dave.works(t, "", "logs namespace/shop", "web | ")
	refuses(t, dave.run(t, "", "logs namespace/default"), "dave may not read")
	refuses(t, dave.run(t, "", "logs namespace/default -l app=web"), "dave may not read")
	refuses(t, dave.run(t, "", "logs -l app=web"), "no pod has these labels") // it looks only where he may read
	refuses(t, dave.run(t, "", "exec pod/shop/web -- /bin/hello"), "dave may not enter containers")

	carol.works(t, "", "user token nightly --role viewer --namespace shop")
	for _, line := range []string{
		"user grant dave viewer", "user grant carol privileged", "user token t --role viewer --namespace bank", "user remove dave",
		"user remove ci", "user remove recovery", "user add alice --key " + alice.c.laptop(t, "ed25519").publicKey(),
	} {
		refuses(t, carol.run(t, "", line), "carol may not")
	}

	refuses(t, carol.run(t, "", "user grant dave viewer -n shop*"), "carol may not", "--namespace 'shop*'")
	alice.works(t, "", "user grant carol admin -n sh*")
	previews := dave.with(carol.works(t, "", "user token previews --role viewer -n sho*").out)
	previews.works(t, "", "get pods", "web")
	refuses(t, previews.run(t, "", "logs pod/web"), "in namespace default, only in sho*")
	carol.works(t, "", "can previews logs -n shop", "the role viewer in the namespaces sho*")
	carol.works(t, "", "user remove previews")

	alice.works(t, "", "user remove carol", "the token nightly has ended too")
}

func quotaIsFull(t *testing.T, alice, bob *laptop) {
	const limits = "---\n{kind: Namespace, name: %s, spec: {quota: {pods: 1}}}\n"
	alice.works(t, fmt.Sprintf(limits, "shop")+fmt.Sprintf(limits, "bank"), "apply -f -")
	refuses(t, bob.run(t, shopPod("more", "args: [x]"), "apply -f -"), "namespace/shop: the quota for pods is 1", "nothing was changed")
	refuses(t, bob.run(t, "", "get pod/shop/more"), "does not exist")
	refuses(t, bob.run(t, "", "delete namespace/shop"), "belong to the whole cluster")

	bob.works(t, "", "why namespace/shop", " of 1")
	refuses(t, bob.run(t, "", "why namespace/bank"), "bob may not read")
	if a := bob.works(t, "", "get namespaces", "shop"); strings.Contains(a.out, "bank") {
		t.Errorf("the list has another namespace: %v", a)
	}
}

func rightsEnd(t *testing.T, alice, bob *laptop) {
	brief := bob.with(alice.works(t, "", "user token brief --role operator --ttl 1s").out)
	until(t, "the token expires", func() bool { return strings.Contains(brief.run(t, "", "get pods").err, "the token brief expired") })
	refuses(t, brief.run(t, "{kind: Config, name: late, spec: {values: {a: b}}}", "apply -f -"), "the token brief expired")
	refuses(t, alice.run(t, "", "get config/late"), "does not exist")
	refuses(t, bob.with(brief.env[0][len("PEER_TOKEN="):60]).run(t, "", "get pods"), "$PEER_TOKEN", "mistyped or incomplete")

	var out safeBuffer
	follow := bob.command(t.Context(), "events --follow")
	follow.Stdout = &out
	check(t, bob.within(follow.Start))
	ended := make(chan error, 1)
	go func() { ended <- follow.Wait() }()
	until(t, "events arrive", func() bool { return out.String() != "" })

	alice.works(t, "", "user remove bob --key "+bob.publicKey(), "keys: 0")
	until(t, "the stream ends", func() bool { return len(ended) == 1 })
	bob.awaitRefusal(t, "belongs to no user")
	refuses(t, bob.run(t, "", "delete pod/shop/web"), "belongs to no user")
	alice.works(t, "", "get pod/shop/web", "ready")
}
