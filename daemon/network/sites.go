package network

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// Ports of sites, at all IPv4 and IPv6 addresses.
const (
	httpPort  = 80
	httpsPort = 443
)

// newSites returns the process that serves sites.
func newSites(cfg Config) (*sites.Process, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the program that serves sites: %w", err)
	}
	any := netip.IPv6Unspecified()
	return sites.NewProcess(func() *exec.Cmd { return exec.Command(self, "serve-sites") }, sites.Settings{
		HTTP: netip.AddrPortFrom(any, httpPort), HTTPS: netip.AddrPortFrom(any, httpsPort),
		Socket: cfg.SitesSocket, Cluster: cfg.Cluster,
	}, cfg.Log.With("part", "sites")), nil
}

// sitePods returns where the pods of a service or deployment accept connections to one of its ports. self names this machine.
func sitePods(directory *service.Directory, self string, k api.Key, port string) sites.Pods {
	pods := sites.Pods{Service: k, Port: port, Traits: sites.Traits{Stopped: true}}
	s, ok := directory.Named(k.Namespace, k.Name)
	if !ok {
		return pods
	}
	s = s.ForSite(port)
	i := slices.IndexFunc(s.Ports, func(p service.Port) bool { return p.Is(port) && p.Protocol == netstack.ProtocolTCP })
	if i < 0 {
		return pods
	}

	pods.At = s.SiteTargets(i)
	pods.Traits = sites.Traits{
		Affinity: s.Affinity, Sleeps: slices.ContainsFunc(s.Endpoints, func(e service.Endpoint) bool { return e.Sleeps }),
		Restarting: s.Restarting, Stopped: s.Stopped,
	}
	pods.Traits.Cohorts = cohorts(directory, s, pods.At)
	pods.Traits.Fallback = service.Service{Endpoints: s.Fallback}.SiteTargets(i)
	for n, e := range s.Endpoints {
		p, _ := directory.Pod(api.Key{Kind: "Pod", Namespace: k.Namespace, Name: e.Pod})
		pods.Traits.Doubted = directory.Rank(p) == service.Doubtful // all endpoints have one rank
		pods.Traits.SleepsAfter = cmp.Or(pods.Traits.SleepsAfter, p.SleepsAfter)
		if p.Home == self {
			pods.Traits.Local = append(pods.Traits.Local, pods.At[n])
		}

		if !e.Far {
			continue
		}
		if pods.Traits.Far == nil {
			pods.Traits.Far = map[netip.AddrPort]bool{}
		}
		pods.Traits.Far[pods.At[n]] = true
	}
	return pods
}

// SiteAddresses returns where the machines that are alive serve HTTP.
func (f *Follower) SiteAddresses() (list []netip.AddrPort) {
	for _, m := range f.directory.Machines() {
		if !m.Silent && m.Address.IsValid() {
			list = append(list, netip.AddrPortFrom(m.Address, httpPort))
		}
	}
	return list
}

// Sites returns the sites that this machine serves, with their certificates and keys.
func (f *Follower) Sites() []sites.Site {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.sitesLocked()
}

func (f *Follower) sitesLocked() []sites.Site {
	list := sorted(f.served)
	for i, s := range list {
		list[i] = secretValues{f.secrets, f.cfg.Secret}.fill(s, f.passingLogins[s.Key])
		list[i].ErrorPage = f.errorPages.pages[s.Key]
		list[i].Maintenance = cmp.Or(s.Maintenance, f.closed[s.Key])
	}
	return list
}

// serveSites passes the current sites and their pods to the process that serves them.
func (f *Follower) serveSites() error {
	mesh := meshOf(f)
	now := sites.State{Sites: f.sitesLocked(), Callers: mesh.callers(f.cfg.Self, f.cfg.Own), Stale: !f.synced && !f.begun.over()}
	now.OutOfService = f.healthCheck.update(isDrained(f.machine(f.cfg.Self)), time.Now())
	needsPeer := f.cfg.TunnelsInPeer != nil && f.cfg.TunnelsInPeer()
	known := map[servicePort]bool{}
	for _, s := range now.Sites {
		for _, p := range portsBehind(s) {
			if known[p] {
				continue
			}

			known[p] = true
			pods := sitePods(f.directory, f.cfg.Self, p.Key, p.port)
			if needsPeer {
				pods.Traits.Local = nil // without the peer, they may be the only reachable pods
			}
			behind, _ := f.directory.Named(p.Namespace, p.Name)
			pods.Traits.FailsOverSoon = f.failovers.any(behind)
			mesh.describe(&pods)
			now.Pods = append(now.Pods, pods)
		}
	}
	f.Requests.set(f.members, now.Pods)
	f.meter.enable(len(now.Sites) > 0)
	return f.sites.Set(now)
}

// sitesState describes the sites that this machine serves, one per line, and what fails.
func (f *Follower) sitesState() string {
	var b strings.Builder
	for _, s := range sorted(f.served) {
		hosts := cmp.Or(strings.Join(s.Hosts, ", "), "all hosts")
		if s.Internal {
			hosts = "internal"
		}
		fmt.Fprintf(&b, "%s: %s\n", s.Key, hosts)
	}
	report := f.sites.Report()
	if report.Failed != "" && len(f.served) > 0 {
		fmt.Fprintf(&b, "sites are not served: %s\n", report.Failed)
	}
	if report.NoHTTPS != "" && len(f.served) > 0 {
		fmt.Fprintf(&b, "sites are served only by HTTP: %s\n", report.NoHTTPS)
	}
	for _, name := range slices.Sorted(maps.Keys(report.Failures)) {
		fmt.Fprintf(&b, "no certificate for %s: %s\n", name, report.Failures[name])
	}
	return b.String()
}

// LackedSitePort returns the first of the ports 80 and 443 that fails to lead to the sites, or 0. It returns nil while the machine
// serves none.
func (f *Follower) LackedSitePort() *int64 {
	f.mu.Lock()
	defer f.mu.Unlock()

	if len(f.served) == 0 || !f.settled() {
		return nil
	}
	return new(lackedSitePort(f.sites.Report(), f.host.entrances.Ports))
}

// lackedSitePort returns the first port that the sites could not open, or that the kernel leads to a pod.
func lackedSitePort(r sites.Report, toPods []netstack.HostPort) int64 {
	isOfPod := func(port uint16) bool {
		return slices.ContainsFunc(toPods, func(p netstack.HostPort) bool { return p.Host == port })
	}
	switch {
	case r.Failed != "" || isOfPod(httpPort):
		return httpPort
	case r.NoHTTPS != "" || isOfPod(httpsPort):
		return httpsPort
	}
	return 0
}

// Health returns the fault of the machine's services, or "" if they work, and the report of its sites.
func (f *Follower) Health() (services string, sites sites.Report) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.inStep || f.aliases.failed {
		services = "the kernel's tables are not up to date"
	}
	return services, f.sites.Report()
}
