package dns

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/miekg/dns"
)

// oneServer is the timeout for one resolver.
const oneServer = 2 * time.Second

// Forwarder forwards queries to the machine's resolvers and caches their answers.
type Forwarder struct {
	// Machine is the path of the network namespace to ask from; the process's own if empty. Set it before the first query.
	Machine string

	files  []string
	own    netip.Addr
	cache  *cache
	asked  resolvers
	failed streak

	mu      sync.Mutex // guards the fields below
	read    time.Time  // when the servers were read
	servers []string
	search  []string
}

// NewForwarder returns a Forwarder. It reads the resolvers from the first of the files
// (resolv.conf) that exists and names any. It never asks own, the server's own address.
func NewForwarder(own netip.Addr, files ...string) *Forwarder {
	return &Forwarder{files: files, own: own, cache: newCache(time.Now)}
}

// MachineFiles returns the files that list the machine's resolvers. The first usually names the stub of
// systemd-resolved, if that runs. Only the stub knows which names belong to which link, such as a VPN.
func MachineFiles() []string { return []string{"/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"} }

// Search returns the search domains of the file with the resolvers.
func (f *Forwarder) Search() []string {
	if _, err := f.current(); err != nil {
		return nil
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	return f.search
}

// Ask implements Upstream.
func (f *Forwarder) Ask(ctx context.Context, q *dns.Msg) (*dns.Msg, error) {
	if m := f.cache.get(q); m != nil {
		return m, nil
	}
	servers, err := f.current()
	if err != nil {
		f.failed.note(nil, q, err, time.Now())
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err // no fault of the resolvers
	}

	m, err := f.asked.ask(ctx, q, servers, dialFrom(f.Machine))
	f.failed.note(servers, q, err, time.Now())
	if err == nil {
		f.cache.put(q, m)
	}
	return m, err
}

// at returns an Upstream without a cache for the resolvers at some addresses.
func (r *resolvers) at(addresses []string, port uint16, dial dialer) Upstream {
	var servers []string
	for _, a := range addresses {
		servers = append(servers, net.JoinHostPort(a, fmt.Sprint(port)))
	}
	return func(ctx context.Context, q *dns.Msg) (*dns.Msg, error) { return r.ask(ctx, q, servers, dial) }
}

// exchange asks one resolver, and repeats the query over TCP if the answer is truncated.
func exchange(ctx context.Context, q *dns.Msg, server string, dial dialer) (*dns.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, oneServer)
	defer cancel()
	out := q.Copy()
	out.Id = dns.Id()
	for _, network := range []string{"udp", "tcp"} {
		conn, err := dial(ctx, network, server)
		if err != nil {
			return nil, fmt.Errorf("ask %s: %w", server, err)
		}
		c := &dns.Client{Net: network, UDPSize: datagram, Timeout: oneServer}
		m, _, err := c.ExchangeWithConnContext(ctx, out, &dns.Conn{Conn: conn})
		conn.Close()
		if err != nil {
			return nil, fmt.Errorf("ask %s: %w", server, err)
		}
		if !m.Truncated {
			return m, nil
		}
	}
	return nil, fmt.Errorf("ask %s: the answer is truncated over TCP too", server)
}

// reread is the interval at which the list of resolvers is read again.
const reread = 5 * time.Second

func (f *Forwarder) current() ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.servers) > 0 && time.Since(f.read) < reread {
		return f.servers, nil
	}
	servers, search, err := f.find()
	if err != nil {
		return nil, err
	}
	f.servers, f.search, f.read = servers, search, time.Now()
	return servers, nil
}

func (f *Forwarder) find() (servers, search []string, err error) {
	for _, path := range f.files {
		if _, err := os.Stat(path); err != nil {
			continue
		}
		c, err := dns.ClientConfigFromFile(path)
		if err != nil {
			return nil, nil, fmt.Errorf("read %s: %w", path, err)
		}
		for _, s := range c.Servers {
			if a, err := netip.ParseAddr(s); err == nil && a != f.own {
				servers = append(servers, net.JoinHostPort(s, c.Port))
			}
		}
		if len(servers) > 0 {
			return servers, slices.DeleteFunc(c.Search, func(domain string) bool { return domain == "." }), nil
		}
	}
	return nil, nil, fmt.Errorf("this machine has no resolver: set one in %s", f.files[len(f.files)-1])
}
