//go:build system

package firewall_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/firewall"
	"starling.dev/starling/netstack/linux/hostports"
	"starling.dev/starling/netstack/linux/linuxtest"
	"starling.dev/starling/netstack/linux/nft"
)

// firewalls are real programs. setUp holds the administrator's commands, and boot the commands that run at each boot.
var firewalls = []struct{ name, program, setUp, boot string }{{
	name: "ufw", program: "ufw",
	setUp: "ufw allow 22,8000:8100/tcp; ufw deny 7947/tcp; ufw --force enable",
	boot:  "/lib/ufw/ufw-init start",
}, {
	name: "firewalld", program: "firewalld",
	setUp: "firewall-offline-cmd --set-default-zone=work",
	boot:  startFirewalld,
}, {
	name: "Docker", program: "dockerd",
	boot: `echo 0 >/proc/sys/net/ipv4/ip_forward # Docker drops forwarded traffic if it is the one to turn this on
		dockerd --data-root /run/docker-data --storage-driver vfs >/dev/null 2>&1 &
		await docker -H unix:///run/docker.sock info
		cat /etc/systemd/system/docker.service.d/*.conf | sed -n 's/^ExecStartPost=-//p' |
			sed 's/"[^"]*"/'\''&'\''/; s/"//; s/"//; s/\$\$/$/g' | sh`,
}, {
	name: "nftables", program: "nft",
	setUp: `echo 'table inet filter {
		chain input { type filter hook input priority 0; policy drop; ct state established,related accept; }
		chain forward { type filter hook forward priority 0; policy drop; }
		}' >/etc/nftables.conf`,
	boot: "nft -f /etc/nftables.conf",
}, {
	name: "ufw without IPv6", program: "ufw",
	setUp: "sed -i s/^IPV6=yes/IPV6=no/ /etc/default/ufw; ufw --force enable",
	boot:  "/lib/ufw/ufw-init start",
}, {
	name: "ufw that denies outgoing", program: "ufw",
	setUp: "ufw default deny outgoing; ufw allow out 443/tcp; ufw deny out 7947/tcp; ufw --force enable",
	boot:  "/lib/ufw/ufw-init start",
}, {
	name: "ufw on iptables-legacy that denies all it can", program: "ufw",
	setUp: `for tool in iptables ip6tables; do update-alternatives --set $tool /usr/sbin/$tool-legacy; done
		sed -i s/^IPV6=yes/IPV6=no/ /etc/default/ufw; ufw default reject outgoing
		ufw allow 22,8000:8100/tcp; ufw deny 7947/tcp; ufw --force enable`,
	boot: "/lib/ufw/ufw-init start",
}, {
	name: "firewalld that denies outgoing", program: "firewalld",
	setUp: `firewall-offline-cmd --new-policy=closed
		for option in add-ingress-zone=HOST add-egress-zone=ANY set-target=DROP; do firewall-offline-cmd --policy=closed --$option; done`,
	boot: startFirewalld,
}, {
	name: "nftables that denies outgoing", program: "nft",
	setUp: `echo 'table inet filter {
		chain output { type filter hook output priority 0; policy drop; }
		}' >/etc/nftables.conf`,
	boot: "nft -f /etc/nftables.conf",
}}

const startFirewalld = `rm -rf /run/dbus; mkdir /run/dbus; dbus-daemon --system --fork; firewalld --nofork --nopid >/dev/null 2>&1 &
	await firewall-cmd --state`

// TestRemediesLast shows for each firewall that Check finds the dropped traffic, that the commands let it through and no
// more, and that they last through a reboot.
func TestRemediesLast(t *testing.T) {
	for _, f := range firewalls {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			if _, err := exec.LookPath(f.program); err != nil {
				t.Skipf("%s is not installed (scripts/packages test)", f.program)
			}
			m := newMachine(t)
			m.boot(f.setUp + "\n" + f.boot)
			found := m.check()
			if len(found) == 0 || len(m.closed()) == 0 {
				t.Fatalf("found %v, and closed are %v", found, m.closed())
			}
			for _, f := range found {
				if strings.Contains(f.Sentence, "(UDP port 53)") && f.Explains&finding.Failing == 0 {
					t.Errorf("not marked as dropping lookups: %s", f.Sentence)
				}
				m.run(f.Remedy.Fix)
			}

			m.isOpen("after the remedy")
			m.boot(f.boot)
			m.isOpen("after a reboot")
			closesInput := f.name != "Docker" && f.name != "nftables that denies outgoing"
			if closesInput && m.reaches(m.Pods[0].Space, netip.AddrPortFrom(linuxtest.LAN4, private)) {
				t.Error("the remedy has opened all ports of the machine to pods")
			}
		})
	}
}

// The tables of iptables-legacy are not among those of nftables.
func TestLegacyRulesAreJudged(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("iptables-legacy"); err != nil {
		t.Skip("iptables is not installed (scripts/packages test)")
	}
	m := newMachine(t)
	m.boot(`both() { iptables-legacy "$@"; ip6tables-legacy "$@"; }
		both -N peers; both -A INPUT -m state --state ESTABLISHED -j ACCEPT; both -A INPUT -i lan+; both -A INPUT -g peers
		iptables-legacy -A peers -f -j DROP; iptables-legacy -A peers -d 198.51.100.0/24 -p tcp --dport 7947 -j DROP
		both -A peers ! -i lan0 -p tcp --dport 7947 -j REJECT`)
	m.isOpen("with harmless rules")

	m.run("iptables-legacy -A peers -d 192.0.2.0/24 -p tcp --dport 7947 -j REJECT; for c in INPUT FORWARD OUTPUT; do both -P $c DROP; done")
	found := m.check()
	for _, want := range []string{"rule 4 of chain peers in table filter of iptables-legacy", "FORWARD in table filter of ip6tables-legacy"} {
		if !strings.Contains(fmt.Sprint(found), want) {
			t.Errorf("%q is not in %v", want, found)
		}
	}
	for _, f := range found {
		m.run(f.Remedy.Fix)
	}
	m.isOpen("after the remedy")
}

// A reload closes the ports that were opened without --permanent, which may include SSH's.
func TestFirewalldKeepsRuntimeRules(t *testing.T) {
	t.Parallel()
	f := firewalls[1]
	if _, err := exec.LookPath(f.program); err != nil {
		t.Skipf("%s is not installed (scripts/packages test)", f.program)
	}
	m := newMachine(t)
	m.boot(f.setUp + "\n" + f.boot + "\nfirewall-cmd --add-port=2222/tcp")
	fix := func() string { return strings.ReplaceAll(m.check()[0].Remedy.Fix, "\n", " && ") }

	m.run("if { " + fix() + "; } 2>/run/said; then echo it has not stopped; false; fi; grep runtime-to-permanent /run/said")
	m.run("firewall-cmd --query-port=2222/tcp; firewall-cmd --runtime-to-permanent")
	m.run(fix() + " || false")
	m.run("firewall-cmd --add-port=81-83/tcp")

	// Once the zone exists, further ports need no reload.
	m.run("firewall-cmd --add-port=2223/tcp; firewall-cmd --remove-port=80/tcp")
	m.run("firewall-cmd --zone=starling --remove-port=80/tcp")
	m.run(fix() + " && firewall-cmd --query-port=2223/tcp || false")
	m.isOpen("after the remedy")
}

// private is a port of the machine that the cluster doesn't need.
const private = 5432

const lastSyncPort = netstack.FirstSyncPort + netstack.SyncPorts - 1

// machine is a machine on a LAN, with two pods and a published port. Its programs see private copies of /etc and /var.
type machine struct {
	*linuxtest.World
	stranger string
	disk     string // holds the changes to the file system
	ports    *hostports.Table

	shell    io.WriteCloser // the input of the first process
	output   *bufio.Reader
	shutDown func()
}

// remote is the address of a pod on another machine. The stranger has it.
var remote = netip.MustParseAddr("2001:db8:9::9")

func newMachine(t *testing.T) *machine {
	m := &machine{World: linuxtest.New(t, 2), disk: t.TempDir(), shutDown: func() {}}
	t.Cleanup(func() { m.shutDown() })
	m.stranger = m.Stranger()
	m.ShIn(m.stranger, "ip link set lo up; ip address add "+remote.String()+" dev lo")
	m.Sh("ip route add " + remote.String() + " via 2001:db8:7::2")
	m.Sh("ip link add slwg up type veth peer name slwg netns " + m.stranger + "; ip address add fd00:7::1/64 dev slwg nodad")
	m.ShIn(m.stranger, "ip link set slwg up; ip address add fd00:7::2/64 dev slwg nodad")
	m.ServeAs(m.stranger, "stranger", lastSyncPort)
	for _, port := range []uint16{53, 80, 7947, private, lastSyncPort} {
		m.ServeAs(m.Machine, "machine", port)
	}
	m.ServeAs(m.stranger, "stranger", 8080)
	m.ServeAs(m.stranger, "stranger", 7947)
	m.Serve(0, 8080)

	var err error
	m.ports, err = hostports.New(hostports.Config{Machine: m.Machine, Cluster: m.Cluster, Source: netstack.MachineAddress(m.Own)})
	linuxtest.Check(t, err)
	t.Cleanup(func() { linuxtest.Check(t, m.ports.Close()) })
	linuxtest.Check(t, m.ports.Set(netstack.Entrances{Ports: []netstack.HostPort{
		{Host: 81, Pod: m.Pods[0].Address, IPv4: m.Pods[0].IPv4, Port: 8080}, {Host: 82, Pod: remote, Port: 8080, Remote: true},
	}}))
	return m
}

// isolate begins a boot. The shell ends at the first failure, so nothing runs with the computer's own files.
const isolate = `
for dir in etc var/lib var/log; do
	mkdir -p $0/$dir/upper $0/$dir/work
	mount -t overlay overlay -o lowerdir=/$dir,upperdir=$0/$dir/upper,workdir=$0/$dir/work /$dir
done
mount -t tmpfs tmpfs /run
nft list tables | grep -v starling | while read table; do nft delete $table; done
for tool in ip ip6; do
	if grep -qs filter /proc/net/${tool}_tables_names; then
		printf '*filter\n:INPUT ACCEPT\n:FORWARD ACCEPT\n:OUTPUT ACCEPT\nCOMMIT\n' | ${tool}tables-legacy-restore
	fi
done
await() { timeout 60 sh -c 'until "$@" >/dev/null 2>&1; do sleep 0.1; done' - "$@"; }
while read -r file; do . $file </dev/null; echo "$0"; done`

// boot ends the machine's programs, removes their tables, and runs a script.
func (m *machine) boot(script string) {
	m.shutDown()
	cmd := exec.Command("nsenter", "--net="+m.Machine, "unshare", "--mount-proc", "--pid", "--kill-child", "sh", "-ec", isolate, m.disk)
	in, err := cmd.StdinPipe()
	linuxtest.Check(m.T, err)
	out, err := cmd.StdoutPipe()
	linuxtest.Check(m.T, err)
	cmd.Stderr = cmd.Stdout
	linuxtest.Check(m.T, cmd.Start())
	m.shell, m.output = in, bufio.NewReader(out)
	m.shutDown = func() {
		in.Close()
		_ = cmd.Wait() // run has reported any failure
	}
	m.run(script)
}

func (m *machine) run(script string) {
	m.T.Helper()
	file := m.disk + "/script"
	linuxtest.Check(m.T, os.WriteFile(file, []byte(script+"\n"), 0o600))
	fmt.Fprintln(m.shell, file)
	for said := ""; !strings.HasSuffix(said, m.disk+"\n"); {
		line, err := m.output.ReadString('\n')
		said += line
		if err != nil {
			m.T.Fatalf("%s\nfailed:\n%s", script, said)
		}
	}
}

func (m *machine) check() []finding.Finding {
	return m.checkOnly([]firewall.Port{
		{Protocol: "tcp", Number: 81, Address: linuxtest.LAN4}, {Protocol: "tcp", Number: 82, Last: 83, Address: linuxtest.LAN6},
	})
}

// checkOnly returns the findings about the cluster's traffic, and then those about some published ports.
func (m *machine) checkOnly(published []firewall.Port) []finding.Finding {
	fd, err := linux.OpenNamespace(m.Machine)
	linuxtest.Check(m.T, err)
	defer unix.Close(fd)
	conn, err := nft.Open(fd)
	linuxtest.Check(m.T, err)
	ports := []firewall.Port{
		{Protocol: "tcp", Number: 7947, Address: linuxtest.LAN4},
		{Protocol: "tcp", Number: 80, Address: linuxtest.LAN4, Site: true},
		{Protocol: "tcp", Pods: netip.PrefixFrom(remote, 48).Masked()},
		{Sync: true},
		{Guarded: true},
	}
	var found []finding.Finding
	linuxtest.Check(m.T, linux.Within(fd, func() (err error) {
		found, err = firewall.Check(conn, []firewall.Link{{Name: "lan0"}}, ports)
		closed, failed := firewall.CheckPublished(conn, firewall.Link{Name: "lan0"}, published)
		for _, port := range published {
			found = append(found, closed[port]...)
		}
		return errors.Join(err, failed)
	}))
	return found
}

// closed tries the connections that a cluster needs, and returns those that fail.
func (m *machine) closed() (list []string) {
	pod, at := m.Pods[1].Space, netip.AddrPortFrom
	var mu sync.Mutex
	var all sync.WaitGroup
	for name, c := range map[string]struct {
		from string
		to   netip.AddrPort
	}{
		"the peer's port":         {m.stranger, at(linuxtest.LAN4, 7947)},
		"another peer's port":     {m.Machine, netip.MustParseAddrPort("192.0.2.2:7947")},
		"machine to pod":          {m.Machine, at(m.Pods[0].Address, 8080)},
		"machine to a remote pod": {m.Machine, at(remote, 8080)},
		"a synchronous volume":    {m.stranger, at(netip.MustParseAddr("fd00:7::1"), lastSyncPort)},
		"a synchronous copy":      {m.Machine, at(netip.MustParseAddr("fd00:7::2"), lastSyncPort)},
		"a site":                  {m.stranger, at(linuxtest.LAN4, 80)},
		"a host port":             {m.stranger, at(linuxtest.LAN4, 81)},
		"a published port":        {m.stranger, at(linuxtest.LAN6, 82)},
		"another machine to pod":  {m.stranger, at(m.Pods[0].Address, 8080)},
		"pod to pod":              {pod, at(m.Pods[0].Address, 8080)},
		"pod to DNS":              {pod, at(netstack.MachineAddress(m.Own), 53)},
		"pod to a site":           {pod, at(linuxtest.LAN4, 80)},
		"pod to the outside":      {pod, netip.MustParseAddrPort("192.0.2.2:8080")},
		"pod to the IPv6 outside": {pod, netip.MustParseAddrPort("[2001:db8:7::2]:8080")},
	} {
		all.Go(func() {
			if !m.reaches(c.from, c.to) {
				mu.Lock()
				defer mu.Unlock()
				list = append(list, name)
			}
		})
	}
	all.Wait()
	return list
}

func (m *machine) reaches(from string, to netip.AddrPort) bool {
	return linux.In(from, func() error {
		conn, err := net.DialTimeout("tcp", to.String(), linuxtest.Patience+time.Second/2) // enough for one lost packet
		if err != nil {
			return err
		}
		return conn.Close()
	}) == nil
}

func (m *machine) isOpen(when string) {
	m.T.Helper()
	for _, space := range []string{m.Machine, m.stranger, m.Pods[0].Space, m.Pods[1].Space} {
		m.ShIn(space, "ip neighbour flush nud incomplete") // a search that the firewall has blocked would fail new connections
	}
	if found, closed := m.check(), m.closed(); len(found) > 0 || len(closed) > 0 {
		m.T.Fatalf("%s: found %v, and closed are %q", when, found, closed)
	}
}
