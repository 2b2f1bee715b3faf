package linux

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Listener is a socket that accepts TCP connections, or UDP packets from any sender. A socket for
// both families has the address ::.
type Listener struct {
	At    netip.AddrPort
	Inode string // identifies the process that has the socket open
	// Protocol is tcp or udp.
	Protocol string
}

// Listening returns the listeners in the network namespace that is open at fd. See proc_net(5) and
// Documentation/networking/proc_net_tcp.rst.
func Listening(fd int) (list []Listener, err error) { return listening(fd, true) }

// ListeningTCP is like [Listening], but does not read the UDP sockets.
func ListeningTCP(fd int) ([]Listener, error) { return listening(fd, false) }

func listening(fd int, withUDP bool) (list []Listener, err error) {
	// A TCP socket listens in state 10. A UDP socket in state 7 has no peer and accepts packets
	// from any sender.
	const listen, unconnected = "0A", "07"
	err = Within(fd, func() error {
		files := map[string]string{}
		if withUDP {
			files["udp"], files["udp6"] = unconnected, unconnected
		}
		list, err = tcpListeners()
		if err != nil { // a kernel may lack the module tcp_diag
			files["tcp"], files["tcp6"] = listen, listen
		}

		for file, state := range files {
			raw, err := os.ReadFile("/proc/thread-self/net/" + file)
			if err != nil {
				return fmt.Errorf("read which ports are in use: %w", err)
			}
			for line := range strings.Lines(string(raw)) {
				f := strings.Fields(line)
				if len(f) < 10 || f[3] != state {
					continue
				}
				if at, err := parseSocket(f[1]); err == nil {
					list = append(list, Listener{At: at, Inode: f[9], Protocol: strings.TrimSuffix(file, "6")})
				}
			}
		}
		return nil
	})
	return list, err
}

// tcpListeners returns the TCP listeners of the thread's namespace. See sock_diag(7). It is much faster than /proc/net/tcp,
// which walks the table of the connections of all namespaces.
func tcpListeners() (list []Listener, err error) {
	const requestSize, answerSize = 56, 72 // struct inet_diag_req_v2, struct inet_diag_msg
	const statesAt, portAt, addressAt, inodeAt = 4, 4, 8, 68

	for family, size := range map[byte]int{unix.AF_INET: net.IPv4len, unix.AF_INET6: net.IPv6len} {
		query := make([]byte, requestSize)
		query[0], query[1] = family, unix.IPPROTO_TCP
		binary.NativeEndian.PutUint32(query[statesAt:], 1<<netlink.TCP_LISTEN)
		request := nl.NewNetlinkRequest(nl.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP)
		request.AddRawData(query)

		answers, err := request.Execute(unix.NETLINK_INET_DIAG, nl.SOCK_DIAG_BY_FAMILY)
		if err != nil {
			return nil, fmt.Errorf("list TCP listeners: %w", err)
		}
		for _, a := range answers {
			if len(a) < answerSize {
				continue
			}
			address, _ := netip.AddrFromSlice(a[addressAt : addressAt+size])
			list = append(list, Listener{
				At:    netip.AddrPortFrom(address.Unmap(), binary.BigEndian.Uint16(a[portAt:])),
				Inode: fmt.Sprint(binary.NativeEndian.Uint32(a[inodeAt:])), Protocol: "tcp",
			})
		}
	}
	return list, nil
}

// Unanswered returns the destinations of the TCP connections that have repeated their first packet and still wait for an answer,
// in the network namespace of a process. They are sorted. There are none if the process has ended.
// It reads the table itself, since procfs leaves out the repetitions.
func Unanswered(pid int) (list []netip.AddrPort) {
	const synSent, never = "02", "00000000"
	for _, file := range []string{"tcp", "tcp6"} {
		raw, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", pid, file))
		for line := range strings.Lines(string(raw)) {
			f := strings.Fields(line)
			if len(f) < 10 || f[3] != synSent || f[6] == never {
				continue
			}
			if to, err := parseSocket(f[2]); err == nil {
				list = append(list, to)
			}
		}
	}
	slices.SortFunc(list, netip.AddrPort.Compare)
	return slices.Compact(list)
}

// parseSocket parses "0100007F:0050": the address in words of the machine's byte order, and the
// port. The byte order is little-endian on all supported machines.
func parseSocket(s string) (netip.AddrPort, error) {
	address, port, _ := strings.Cut(s, ":")
	b, err := hex.DecodeString(address)
	if err != nil {
		return netip.AddrPort{}, err
	}
	for word := range slices.Chunk(b, 4) {
		slices.Reverse(word)
	}
	a, ok := netip.AddrFromSlice(b)
	n, err := strconv.ParseUint(port, 16, 16)
	if !ok || err != nil {
		return netip.AddrPort{}, fmt.Errorf("%q is not a socket address", s)
	}
	return netip.AddrPortFrom(a.Unmap(), uint16(n)), nil
}
