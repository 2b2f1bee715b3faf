package present

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/hostname"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// URLs finds where clients outside the cluster reach objects. An object's URLs follow from its own namespace and from the
// machines, so any user who may read the object may read them. Use it only between two turns of the core.
type URLs struct {
	core      *peer.Core
	namespace string

	// The following fields are nil until an object may have URLs.

	// entrances caches the results of entrance, by namespace.
	entrances map[string][]netip.Addr
	// machines names those that answer, this one first.
	machines []string
	// byKey holds the URLs of sites, and of the services and deployments to which sites and pools lead.
	byKey map[api.Key][]string
	// closed holds the URLs of the sites in maintenance.
	closed map[string]bool
	// services holds those with URLs, by namespace.
	services map[string][]exposedService
}

type exposedService struct {
	key    api.Key
	labels map[string]string
}

// NewURLs returns the URLs of a namespace, or with "" of all.
func NewURLs(c *peer.Core, namespace string) *URLs {
	return &URLs{core: c, namespace: namespace}
}

// read reads the machines, sites and services.
func (u *URLs) read() {
	c := u.core
	u.entrances, u.byKey, u.services = map[string][]netip.Addr{}, map[api.Key][]string{}, map[string][]exposedService{}
	u.closed, u.machines = map[string]bool{}, []string{c.Self().Name}
	for _, m := range c.Members() {
		if m.Alive && m.Name != c.Self().Name {
			u.machines = append(u.machines, m.Name)
		}
	}

	within := func(o lifecycle.Outline) bool { return u.namespace == "" || o.Key.Namespace == u.namespace }
	for o := range c.Cluster(nil).Find("Site", within) {
		if !o.Deleted && !site.IsInternal(o.Fields) {
			u.addSite(o)
		}
	}
	for o := range c.Cluster(nil).Find("Service", within) {
		if !o.Deleted {
			u.addService(o)
		}
	}
}

// Of returns an object's URLs: those of sites, of pools, and of host ports. Entries without a scheme come last.
func (u *URLs) Of(o *lifecycle.Object) []string {
	if o.Key.Namespace == "" {
		return nil
	}
	if u.byKey == nil {
		u.read()
	}

	all := slices.Clone(u.byKey[o.Key])
	if kind := u.core.Catalog().Table(o.Key.Kind); kind.HasContainers || (kind.Children != "" && !kind.RunsToEnd) {
		for _, s := range u.services[o.Key.Namespace] {
			if s.selects(o) {
				all = append(all, u.byKey[s.key]...)
			}
		}
		all = append(all, u.atMachines(o)...)
	}

	var links, others []string
	for i, url := range all {
		switch {
		case slices.Contains(all[:i], url):
		case strings.Contains(url, "://"):
			links = append(links, url)
		default:
			others = append(others, url)
		}
	}
	return append(links, others...)
}

// anyClosed reports whether a result of [URLs.Of] has the URL of a site in maintenance.
func (u *URLs) anyClosed(urls []string) bool {
	return slices.ContainsFunc(urls, func(url string) bool { return u.closed[url] })
}

func (s exposedService) selects(o *lifecycle.Object) bool {
	for name, value := range s.labels { // the order has no effect
		if o.Fields[api.Child("spec.labels", name)] != api.Str(value) {
			return false
		}
	}
	return len(s.labels) > 0
}

func (u *URLs) addSite(o *lifecycle.Object) {
	origins := u.origins(o)
	isClosed := site.MaintenanceOf(u.core.Cluster(nil), o) != nil
	atRoot := map[api.Key]bool{} // their other paths say nothing new
	for _, route := range site.Routes(o.Fields) {
		reached := []api.Key{o.Key}
		for name, weight := range route.Weights { // the order has no effect
			if weight > 0 {
				reached = append(reached, u.backend(o.Key.Namespace, name))
			}
		}

		for _, key := range reached {
			if atRoot[key] {
				continue
			}
			atRoot[key] = route.Path == "/"
			for _, origin := range origins {
				u.byKey[key] = append(u.byKey[key], origin+route.Path)
				u.closed[origin+route.Path] = isClosed
			}
		}
	}
}

// backend returns the object that a route names. A service wins over a deployment.
func (u *URLs) backend(namespace, name string) api.Key {
	key := api.Key{Kind: "Service", Namespace: namespace, Name: name}
	if o, ok := u.core.Cluster(nil).Object(key); !ok || o.Deleted {
		key.Kind = "Deployment"
	}
	return key
}

// origins returns the schemes and hosts of a site. One without host names answers at any address that leads to it.
func (u *URLs) origins(o *lifecycle.Object) (list []string) {
	scheme := "http"
	if site.Secret(o.Key, o.Fields).Name != "" || o.Fields.Bool("spec.tls.passthrough") {
		scheme = "https"
	}
	if canonical := o.Fields.String("spec.canonicalHost"); canonical != "" {
		return []string{scheme + "://" + hostname.Unicode(canonical)}
	}

	for _, host := range o.Fields.Strings("spec.hosts") {
		host = hostname.Unicode(host)
		if !strings.HasPrefix(host, "*.") {
			host = scheme + "://" + host
		}
		list = append(list, host)
	}
	if len(list) > 0 {
		return list
	}

	addresses := poolAddresses(o)
	if len(addresses) == 0 {
		addresses = u.entrance(o.Key.Namespace)
	}
	for _, a := range addresses {
		list = append(list, origin(scheme, netip.AddrPortFrom(a, defaultPort(scheme))))
	}
	return list
}

func (u *URLs) addService(o *lifecycle.Object) {
	spec := service.Entry(o)
	for _, a := range poolAddresses(o) {
		for _, p := range spec.Ports {
			scheme := cmp.Or(schemeOf(p.Name, p.Port), schemeOf(p.Name, p.Target))
			if p.Protocol == "udp" {
				scheme = ""
			}
			u.byKey[o.Key] = append(u.byKey[o.Key], portURL(scheme, a, p.Port))
		}
	}
	if len(u.byKey[o.Key]) > 0 {
		u.services[o.Key.Namespace] = append(u.services[o.Key.Namespace], exposedService{o.Key, spec.Select})
	}
}

// poolAddresses returns an object's addresses from its pool, IPv4 first.
func poolAddresses(o *lifecycle.Object) []netip.Addr {
	_, addresses := service.PoolOf(o)
	slices.SortFunc(addresses, netip.Addr.Compare)
	return addresses
}

// atMachines returns the URLs of the host ports of a pod or deployment. It leaves out ranges.
func (u *URLs) atMachines(o *lifecycle.Object) (list []string) {
	if !pod.HasHostPorts(o.Fields) {
		return nil
	}

	addresses := u.placed(o)
	if o.Fields.Bool("spec.network.publish") {
		addresses = u.entrance(o.Key.Namespace)
	}
	for _, p := range pod.HostPorts(o.Fields) {
		if p.Name == "" {
			continue
		}
		scheme := cmp.Or(schemeOf(p.Name, p.Pod), schemeOf(p.Name, p.Host))
		if pod.ProtocolsOf(o.Fields).Only(p.Host) == "udp" {
			scheme = ""
		}
		for _, a := range addresses {
			list = append(list, portURL(scheme, a, p.Host))
		}
	}
	return list
}

// placed returns the addresses of the machines of a pod, or of the first pods of a deployment.
func (u *URLs) placed(o *lifecycle.Object) []netip.Addr {
	status := o.Status()
	list := u.addressOf(status.String("status.machine"))
	for _, slot := range status.Keys("status.slots") {
		key := api.Key{Kind: "Pod", Namespace: o.Key.Namespace, Name: status.String(api.Join("status", "slots", slot, "pod"))}
		if p, ok := u.core.Cluster(nil).Object(key); ok && !p.Deleted {
			list = append(list, u.addressOf(p.Status().String("status.machine"))...)
		}
	}
	return list
}

// entrance returns the address of one machine that serves a namespace, if there is any.
func (u *URLs) entrance(namespace string) []netip.Addr {
	if found, ok := u.entrances[namespace]; ok {
		return found
	}

	cluster := u.core.Cluster(nil)
	allowed := selector.Of(cluster, namespace)
	var found []netip.Addr
	for _, name := range u.machines {
		if len(found) == 0 && allowed.SharesSecrets(cluster, name) {
			found = u.addressOf(name)
		}
	}
	u.entrances[namespace] = found
	return found
}

// addressOf returns the address of a machine, or none if it is silent.
func (u *URLs) addressOf(machine string) []netip.Addr {
	o, ok := u.core.Cluster(nil).Object(api.Key{Kind: "Machine", Name: machine})
	if !ok || !slices.Contains(u.machines, machine) {
		return nil
	}

	a, err := netip.ParseAddr(o.Select("status.address").String("status.address"))
	if err != nil {
		return nil
	}
	return []netip.Addr{a.Unmap()}
}
