package dns01

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"
)

const (
	dnsPort   = "53"
	queryTime = 3 * time.Second
	// maxAliases bounds a chain of CNAME records, and maxServers the name servers of a zone that are asked.
	maxAliases = 8
	maxServers = 13
)

// resolver looks names up.
type resolver struct {
	servers []string // recursive ones, with ports; the first that answers counts
	port    string   // of authoritative servers
}

func newResolver(servers []string) (resolver, error) {
	r := resolver{port: dnsPort}
	if len(servers) == 0 {
		config, err := dns.ClientConfigFromFile("/etc/resolv.conf")
		if err != nil || len(config.Servers) == 0 {
			return r, errNoResolver
		}
		servers = config.Servers
	}

	for _, s := range servers {
		r.servers = append(r.servers, withPort(s))
	}
	return r, nil
}

var errNoResolver = errors.New("/etc/resolv.conf names no resolver; set spec.tls.acme.dns.resolvers")

func withPort(server string) string {
	if _, _, err := net.SplitHostPort(server); err == nil {
		return server
	}
	return net.JoinHostPort(server, dnsPort)
}

// ask returns a server's answer. That a name does not exist is an answer, too.
func ask(ctx context.Context, server, name string, kind uint16) (*dns.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()

	question := new(dns.Msg).SetQuestion(name, kind).SetEdns0(1232, false)
	answer, _, err := (&dns.Client{Timeout: queryTime}).ExchangeContext(ctx, question, server)
	if answer != nil && answer.Truncated {
		answer, _, err = (&dns.Client{Net: "tcp", Timeout: queryTime}).ExchangeContext(ctx, question, server)
	}
	if err != nil {
		return nil, err
	}
	if answer.Rcode != dns.RcodeSuccess && answer.Rcode != dns.RcodeNameError {
		return nil, fmt.Errorf("%s answers %s", server, dns.RcodeToString[answer.Rcode])
	}
	return answer, nil
}

// lookUp asks each resolver twice at most, since a packet may get lost.
func (r resolver) lookUp(ctx context.Context, name string, kind uint16) (_ []dns.RR, err error) {
	for _, server := range slices.Concat(r.servers, r.servers) {
		var answer *dns.Msg
		if answer, err = ask(ctx, server, name, kind); err == nil {
			return answer.Answer, nil
		}
	}
	return nil, fmt.Errorf("look up the %s record of %s: %w", dns.TypeToString[kind], plain(name), err)
}

// alias returns the target of a name's CNAME record, or "".
func (r resolver) alias(ctx context.Context, name string) (string, error) {
	records, err := r.lookUp(ctx, name, dns.TypeCNAME)
	for _, record := range records {
		if cname, ok := record.(*dns.CNAME); ok && strings.EqualFold(cname.Hdr.Name, name) {
			return dns.CanonicalName(cname.Target), nil
		}
	}
	return "", err
}

// delegate returns the name at the end of a chain of CNAME records. A wildcard CNAME delegates nothing: it is meant for
// visitors, and a record at the name itself overrides it.
func (r resolver) delegate(ctx context.Context, start string) (string, error) {
	name := start
	for range maxAliases {
		target, err := r.alias(ctx, name)
		if err != nil || target == "" {
			return name, err
		}

		if name == start {
			_, parent, _ := strings.Cut(name, ".")
			sibling := "_" + strings.ToLower(rand.Text()[:12]) + "." + parent
			if wildcard, err := r.alias(ctx, sibling); err != nil || wildcard == target {
				return name, err
			}
		}
		name = target
	}
	return "", fmt.Errorf("the CNAME records of %s form a loop, or a chain of more than %d", plain(start), maxAliases-1)
}

// zone returns the nearest name at or above a name that has an SOA record.
func (r resolver) zone(ctx context.Context, name string) (string, error) {
	for _, at := range dns.Split(name) {
		records, err := r.lookUp(ctx, name[at:], dns.TypeSOA)
		if err != nil {
			return "", err
		}
		for _, record := range records {
			if h := record.Header(); h.Rrtype == dns.TypeSOA && strings.EqualFold(h.Name, name[at:]) {
				return name[at:], nil
			}
		}
	}
	return "", fmt.Errorf("no DNS zone contains %s", plain(name))
}

// nameServer is an authoritative server of a zone.
type nameServer struct {
	name      string
	addresses []string // with ports
}

// nameServers returns those of a zone, as far as they can be looked up.
func (r resolver) nameServers(ctx context.Context, zone string) (list []nameServer) {
	records, _ := r.lookUp(ctx, zone, dns.TypeNS)
	for _, record := range records {
		if ns, ok := record.(*dns.NS); ok && len(list) < maxServers {
			list = append(list, nameServer{plain(ns.Ns), r.addresses(ctx, ns.Ns)})
		}
	}
	slices.SortFunc(list, func(a, b nameServer) int { return strings.Compare(a.name, b.name) })
	return list
}

// addresses returns an IPv4 and an IPv6 address of a name server, as far as it has them.
func (r resolver) addresses(ctx context.Context, name string) (list []string) {
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
		records, _ := r.lookUp(ctx, name, kind)
		if i := slices.IndexFunc(records, func(record dns.RR) bool { return record.Header().Rrtype == kind }); i >= 0 {
			list = append(list, net.JoinHostPort(dns.Field(records[i], 1), r.port))
		}
	}
	return list
}

// sees reports whether the resolvers return a record.
func (r resolver) sees(ctx context.Context, record Record) bool {
	records, _ := r.lookUp(ctx, record.Name, dns.TypeTXT)
	return contains(records, record)
}

func contains(records []dns.RR, wanted Record) bool {
	return slices.ContainsFunc(records, func(record dns.RR) bool {
		txt, ok := record.(*dns.TXT)
		return ok && strings.Join(txt.Txt, "") == wanted.Value
	})
}

// survey returns the number of name servers that have a record, and the names of those that lack it. The others gave no
// authoritative answer.
func survey(ctx context.Context, servers []nameServer, record Record) (have int, lack []string) {
	answers := make([]*dns.Msg, len(servers))
	var asked sync.WaitGroup
	for i, server := range servers {
		asked.Go(func() {
			for _, address := range server.addresses {
				if answer, err := ask(ctx, address, record.Name, dns.TypeTXT); err == nil && answer.Authoritative {
					answers[i] = answer
					return
				}
			}
		})
	}
	asked.Wait()

	for i, answer := range answers {
		switch {
		case answer == nil:
		case contains(answer.Answer, record):
			have++
		default:
			lack = append(lack, servers[i].name)
		}
	}
	return have, lack
}
