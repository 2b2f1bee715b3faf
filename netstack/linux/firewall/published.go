package firewall

import (
	"fmt"
	"strings"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/internal/dump"
)

// CheckPublished is like [Check], for host ports that obey the firewall. It returns the findings of those that visitors can't reach
// by the link. The machine's owner may intend that, so [Check] does not ask for these ports. The command of each
// remedy opens its port to everybody.
func CheckPublished(conn *nftables.Conn, link Link, ports []Port) (map[Port][]finding.Finding, error) {
	sets, err := dump.Faults(func() ([]ruleset, error) { return readAll(conn) })
	if err != nil {
		return nil, err
	}

	closed := map[Port][]finding.Finding{}
	for _, p := range ports {
		for _, set := range sets {
			if list := set.dropped([]need{p.visit(link)}); len(list) > 0 {
				f := set.finding(list)
				f.Remedy.Command = strings.Join(set.remedy(list).commands, " && ")
				closed[p] = append(closed[p], f)
			}
		}
	}
	return closed, nil
}

// visit returns the packets of visitors to a host port. The first port of a range stands for all.
func (p Port) visit(link Link) need {
	n := incoming(link, p.family(), p.Protocol, p.Number, "")
	n.source, n.last = single(p.From), p.Last
	n.what = fmt.Sprintf("connections to %s port %s", strings.ToUpper(p.Protocol), n.ports("-"))
	return n
}

var loopback = Link{Name: "lo", Index: 1}

// copies returns the way of the first packets to host ports, after the firewall has accepted them. See package hostports.
func copies() (list []need) {
	const what = "the first packets to published ports, which pass the link lo"
	for _, family := range []byte{unix.NFPROTO_IPV6, unix.NFPROTO_IPV4} {
		sent := packet{hook: nftables.ChainHookOutput, out: loopback, family: family, isPodTraffic: true, isUntracked: true}
		list = append(list, need{sent, what, opening{output: true, outName: loopback.Name}})

		on := packet{hook: nftables.ChainHookForward, in: loopback, out: somePod, family: family, redirected: true, isPodTraffic: true}
		list = append(list, need{on, what, opening{forward: true, outName: anyPod}})
		if family == unix.NFPROTO_IPV4 {
			on.out = Link{Name: netstack.TranslatorLink}
			list = append(list, need{on, what, opening{forward: true, outName: on.out.Name}})
		}
	}
	return list
}
