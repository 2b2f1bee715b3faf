package sites

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"slices"

	"starling.dev/starling/api"
)

// choice is the pod for an attempt.
type choice struct {
	pod    netip.AddrPort
	traits Traits
	among  []netip.AddrPort // the pods that were as good, including pod
}

// share is a service of a route, with the pods that can get a request.
type share struct {
	weight int
	pods   []netip.AddrPort
	traits Traits
}

func serviceKey(site api.Key, b Backend) api.Key {
	return api.Key{Kind: "Service", Namespace: site.Namespace, Name: b.Service}
}

// pick chooses a pod that was not tried. One whose machine is in doubt comes last, and a request gets only one such attempt,
// since each may take until a timeout.
func (p *pods) pick(v visit, tried []netip.AddrPort) (choice, bool) {
	if to, ok := p.pickFrom(v, tried, p.regular); ok {
		return p.preferAwake(v, to), true
	}

	if p.triedFallback(v, tried) {
		return choice{}, false
	}

	to, ok := p.pickFrom(v, tried, p.fallback)
	to.traits.Sleeps = false // no answer more likely means a lost machine than a pod that wakes
	return to, ok
}

// candidates returns the pods of a service that can get an attempt.
type candidates func(v visit, service api.Key, traits Traits, tried []netip.AddrPort) []netip.AddrPort

// regular returns the pods of the best class. It ignores pods that were tried or are refused.
func (p *pods) regular(v visit, service api.Key, traits Traits, tried []netip.AddrPort) []netip.AddrPort {
	all := p.endpoints(service, v.route.Port)
	left := without(v.reachable(all, traits), tried)
	left = preferOthers(left, p.breakers.skipped(v.key(), all, traits, p.now))
	if len(traits.Far) == 0 {
		return left
	}

	// The cause of a failure may affect a whole place, and a request has few attempts. So its first retry leaves the place.
	isFar := func(at netip.AddrPort) bool { return traits.Far[at] }
	failing := p.breakers.paused(v.key(), p.now())
	wantFar := len(tried) > 0 && !slices.ContainsFunc(tried, isFar)
	best := slices.DeleteFunc(slices.Clone(left), func(at netip.AddrPort) bool { return isFar(at) != wantFar || failing[at] })
	if len(best) == 0 {
		return left
	}
	return best
}

// fallback returns the pods in doubt, except those that keep failing.
func (p *pods) fallback(v visit, _ api.Key, traits Traits, _ []netip.AddrPort) []netip.AddrPort {
	failing := p.breakers.paused(v.key(), p.now())
	all := slices.Clone(v.reachable(traits.Fallback, traits))
	return slices.DeleteFunc(all, func(at netip.AddrPort) bool { return failing[at] })
}

// triedFallback reports whether a pod in doubt was tried, of any service of the route.
func (p *pods) triedFallback(v visit, tried []netip.AddrPort) bool {
	for _, b := range v.route.Backends {
		inDoubt := p.traits(serviceKey(v.site, b), v.route.Port).Fallback
		if len(without(inDoubt, tried)) < len(inDoubt) {
			return true
		}
	}
	return false
}

// withFallback returns all pods of a service that can get a request, including those in doubt.
func (p *pods) withFallback(service api.Key, port string) []netip.AddrPort {
	return slices.Concat(p.endpoints(service, port), p.traits(service, port).Fallback)
}

// preferOthers returns the pods that are not in a list, or all if there is none.
func preferOthers(pods, list []netip.AddrPort) []netip.AddrPort {
	if others := without(pods, list); len(others) > 0 {
		return others
	}
	return pods
}

// pickFrom chooses a service by weight, and one of its candidates. It ignores services without any.
func (p *pods) pickFrom(v visit, tried []netip.AddrPort, of candidates) (choice, bool) {
	shares := make([]share, 0, 4)
	sum, affinity := 0, false
	for _, b := range v.route.Backends {
		key := serviceKey(v.site, b)
		s := share{weight: b.Weight, traits: p.traits(key, v.route.Port)}
		s.pods = of(v, key, s.traits, tried)
		if len(s.pods) > 0 && s.weight > 0 {
			shares, sum, affinity = append(shares, s), sum+s.weight, affinity || s.traits.Affinity
		}
	}
	if sum == 0 {
		return choice{}, false
	}

	n := rand.IntN(sum)
	if affinity {
		n = int(score(v.client, netip.AddrPort{}) % uint64(sum))
	}
	for _, s := range shares {
		if n -= s.weight; n < 0 {
			return choice{s.podFor(v.client), s.traits, s.pods}, true
		}
	}
	panic("a number below the sum of all weights is below some partial sum")
}

// without returns the pods that are not in a list. The result may be pods itself.
func without(pods, list []netip.AddrPort) []netip.AddrPort {
	if len(list) == 0 {
		return pods
	}
	return slices.DeleteFunc(slices.Clone(pods), func(at netip.AddrPort) bool { return slices.Contains(list, at) })
}

// podFor chooses a pod at random. With affinity, it uses rendezvous hashing: all machines choose alike, and a client moves only if its
// pod leaves, or to a new pod.
func (s share) podFor(client netip.Addr) netip.AddrPort {
	if !s.traits.Affinity {
		return s.pods[rand.IntN(len(s.pods))]
	}

	best, highest := s.pods[0], uint64(0)
	for _, at := range s.pods {
		if n := score(client, at); n > highest {
			best, highest = at, n
		}
	}
	return best
}

func score(client netip.Addr, pod netip.AddrPort) uint64 {
	var both [34]byte
	*(*[16]byte)(both[:]), *(*[16]byte)(both[16:]) = client.As16(), pod.Addr().As16()
	binary.BigEndian.PutUint16(both[32:], pod.Port())

	sum := sha256.Sum256(both[:])
	return binary.BigEndian.Uint64(sum[:])
}
