package linuxtest

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// Patience is the timeout of every wait.
const Patience = 2 * time.Second

// World is a machine with pods.
type World struct {
	T       testing.TB
	Machine string       // path of its network namespace
	Cluster netip.Prefix // prefix of the cluster
	Own     netip.Prefix // prefix of the machine
	Pods    []Pod

	dir     string
	network *linux.Network
}

// Pod is a pod of the machine.
type Pod struct {
	Name    string
	Space   string // path of its network namespace
	Address netip.Addr
	IPv4    netip.Addr // behind the machine's masquerading
}

// Check fails the test if err is not nil.
func Check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// New makes a machine with the given number of pods. The test's cleanup removes it.
func New(t testing.TB, pods int) *World {
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	w := &World{T: t, dir: t.TempDir()}
	w.Machine = filepath.Join(w.dir, "machine")
	fd, _, err := linux.MakeNamespace(w.Machine)
	Check(t, err)
	unix.Close(fd)
	t.Cleanup(func() {
		entries, _ := filepath.Glob(filepath.Join(w.dir, "*"))
		for _, e := range entries {
			Check(t, linux.RemoveNamespace(e))
		}
	})
	id := sha256.Sum256([]byte(t.Name()))
	w.Cluster = netstack.ClusterPrefix(id[:])
	w.Own = netstack.MachinePrefix(w.Cluster, id[8:])
	w.network, err = linux.New(linux.Config{
		Cluster: w.Cluster, Own: w.Own, Scope: "m", Namespaces: w.dir, Machine: w.Machine, Log: slog.New(slog.DiscardHandler),
	})
	Check(t, err)
	t.Cleanup(func() { Check(t, w.network.Close()) })
	Check(t, w.network.Routes(t.Context(), netstack.RoutePlan{Own: w.Own}))
	for i := range pods {
		w.addPod(i)
	}
	return w
}

func (w *World) addPod(i int) {
	address := netstack.RandomAddress(w.Own, func() uint64 { return uint64(i + 1) })
	name := fmt.Sprintf("pod%d", i)
	path, err := w.network.Attach(w.T.Context(), netstack.PodNetwork{ID: name, Name: name, Address: address, IPv4: "masquerade"})
	Check(w.T, err)
	w.Pods = append(w.Pods, Pod{name, path, address, w.network.PodIPv4(name)})
}

// SetIPv4 changes how a pod reaches IPv4, to a mode such as [netstack.IPv4None].
func (w *World) SetIPv4(i int, mode string) {
	p := w.Pods[i]
	_, err := w.network.Attach(w.T.Context(), netstack.PodNetwork{ID: p.Name, Name: p.Name, Address: p.Address, IPv4: mode})
	Check(w.T, err)
	w.Pods[i].IPv4 = w.network.PodIPv4(p.Name)
}

// MachineAlias is the IPv4 alias of the machine.
var MachineAlias = netip.MustParseAddr("172.16.0.1")

// SetAliases gives IPv4 aliases to the first pods, and takes them from the others.
func (w *World) SetAliases(aliases ...string) {
	seconds := map[netip.Addr]netip.Addr{MachineAlias: netstack.MachineAddress(w.Own)}
	for i, p := range w.Pods {
		pod := netstack.PodNetwork{ID: p.Name, Name: p.Name, Address: p.Address, IPv4: netstack.IPv4Masquerade}
		if i < len(aliases) {
			pod.Alias = netip.MustParseAddr(aliases[i])
			seconds[pod.Alias] = netstack.SecondAddress(w.Own.Addr(), pod.Alias)
		}

		_, err := w.network.Attach(w.T.Context(), pod)
		Check(w.T, err)
		w.Pods[i].IPv4 = w.network.PodIPv4(p.Name)
	}
	Check(w.T, w.network.SetAliases(seconds, netstack.AliasRange(nil)))
}

// Addresses of the machine on the LAN that it shares with a stranger.
var (
	LAN4 = netip.MustParseAddr("192.0.2.1")
	LAN6 = netip.MustParseAddr("2001:db8:7::1")
)

// Stranger adds a computer on a LAN with the machine, and returns the path of its network
// namespace. It routes the pods' addresses to the machine.
func (w *World) Stranger() string {
	path := filepath.Join(w.dir, "stranger")
	fd, _, err := linux.MakeNamespace(path)
	Check(w.T, err)
	unix.Close(fd)
	w.Sh("ip link add lan0 type veth peer name eth0 netns " + path + " && ip link set lan0 up && " +
		"ip addr add 192.0.2.1/24 dev lan0 && ip addr add 2001:db8:7::1/64 dev lan0 nodad")
	w.ShIn(path, "ip link set eth0 up && ip addr add 192.0.2.2/24 dev eth0 && ip addr add 2001:db8:7::2/64 dev eth0 nodad && "+
		"ip route add default via 192.0.2.1 && ip route add default via 2001:db8:7::1")
	return path
}

// Addresses returns the pods' addresses.
func (w *World) Addresses() (list []netip.Addr) {
	for _, p := range w.Pods {
		list = append(list, p.Address)
	}
	return list
}

// In runs f on a thread in the network namespace at path.
func (w *World) In(path string, f func() error) error {
	w.T.Helper()
	fd, err := linux.OpenNamespace(path)
	Check(w.T, err)
	defer unix.Close(fd)
	return linux.Within(fd, f)
}

// Serve answers each TCP connection to a pod's port with the pod's name and the client's address.
func (w *World) Serve(i int, port uint16) { w.ServeAs(w.Pods[i].Space, w.Pods[i].Name, port) }

// ServeAs is like Serve, for any namespace and name.
func (w *World) ServeAs(path, name string, port uint16) {
	var l net.Listener
	Check(w.T, w.In(path, func() (err error) {
		l, err = net.Listen("tcp", fmt.Sprintf(":%d", port))
		return err
	}))
	w.T.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			fmt.Fprintf(conn, "%s %s", name, conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr())
			conn.Close()
		}
	}()
}

// ServeUDP answers each packet to a pod's port with the pod's name.
func (w *World) ServeUDP(i int, port uint16) { w.ServeUDPAs(w.Pods[i].Space, w.Pods[i].Name, port) }

// ServeUDPAs is like ServeUDP, for any namespace and name.
func (w *World) ServeUDPAs(path, name string, port uint16) {
	var c net.PacketConn
	Check(w.T, w.In(path, func() (err error) {
		c, err = net.ListenPacket("udp", fmt.Sprintf(":%d", port))
		return err
	}))
	w.T.Cleanup(func() { c.Close() })
	go func() {
		buf := make([]byte, 64)
		for {
			_, from, err := c.ReadFrom(buf)
			if err != nil {
				return
			}
			_, _ = c.WriteTo([]byte(name), from)
		}
	}()
}

// Ask connects from a namespace. It returns the server's name, and the client's address as the
// server sees it.
func (w *World) Ask(path string, to netip.AddrPort) (name string, seen netip.Addr, err error) {
	var text []byte
	err = w.In(path, func() error {
		conn, err := net.DialTimeout("tcp", to.String(), Patience)
		if err != nil {
			return err
		}
		defer conn.Close()
		if err := conn.SetDeadline(time.Now().Add(Patience)); err != nil {
			return err
		}
		text, err = io.ReadAll(conn)
		return err
	})
	if err != nil {
		return "", netip.Addr{}, err
	}
	var from string
	if _, err := fmt.Sscan(string(text), &name, &from); err != nil {
		return "", netip.Addr{}, fmt.Errorf("answer %q: %w", text, err)
	}
	seen, err = netip.ParseAddr(from)
	return name, seen, err
}

// Dial opens a connection from a namespace.
func (w *World) Dial(path, network string, to netip.AddrPort) (conn net.Conn, err error) {
	err = w.In(path, func() error {
		conn, err = net.DialTimeout(network, to.String(), Patience)
		return err
	})
	return conn, err
}

// Say sends a packet and returns the answer.
func Say(conn net.Conn) (string, error) {
	buf := make([]byte, 64)
	if err := conn.SetDeadline(time.Now().Add(Patience)); err != nil {
		return "", err
	}
	if _, err := conn.Write([]byte("who?")); err != nil {
		return "", err
	}
	n, err := conn.Read(buf)
	return string(buf[:n]), err
}

// Sh runs a script in the machine's namespace.
func (w *World) Sh(script string) {
	w.T.Helper()
	w.ShIn(w.Machine, script)
}

// ShIn runs a script in a namespace.
func (w *World) ShIn(path, script string) {
	w.T.Helper()
	Check(w.T, w.In(path, func() error {
		out, err := exec.Command("sh", "-ec", script).CombinedOutput()
		if err != nil {
			return errors.Join(err, errors.New(string(out)))
		}
		return nil
	}))
}

// Ruleset returns a table of the machine, such as "ip6 starling-services", in the format of nft(8).
// It returns "" if the table does not exist.
func (w *World) Ruleset(table string) string {
	var out []byte
	Check(w.T, w.In(w.Machine, func() (err error) {
		out, err = exec.Command("sh", "-ec", "tables=$(nft list tables); echo \"$tables\" | grep -q ' "+table+"$' || exit 0; nft -s list table "+table).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	}))
	return string(out)
}
