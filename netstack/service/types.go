package service

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack"
)

// Pod is the part of a pod that services and names need. It is immutable.
type Pod struct {
	api.Key
	// ID is the ID of the pod's object.
	ID      string
	Address netip.Addr // zero if it has none yet
	Machine string
	Labels  map[string]string
	Ports   map[string]uint16 // of all containers, by name
	IPv4    string            // its IPv4 mode
	Parent  string            // the object that it is a child of, or ""
	// OneOff reports whether it runs a one-off command. No service selects it then, whatever its labels.
	OneOff bool
	// IPv4Names reports whether the pod gets IPv4 aliases for services.
	IPv4Names bool
	// Nameservers holds the addresses that replace the machine's resolvers.
	Nameservers []string
	// Serving reports whether the pod is ready and is not about to stop.
	Serving bool
	// Outdated reports whether it is ready on Home, but an edit or a move will replace its containers. That may take long,
	// or never happen if the new image is missing.
	Outdated bool
	// Wanted reports whether it should be ready. Down reports whether its containers have failed or ended, or fail their probes.
	// A wanted pod that neither serves nor is down is starting, restarting or moving.
	Wanted, Down bool
	// Opening has the state of its ports.
	Opening Opening `json:",omitzero"`
	// Stateless reports whether it has neither volumes nor a lease, so that it may serve on a silent machine while it is replaced.
	Stateless bool
	// Running reports whether its containers run and are not about to stop.
	Running bool
	// Alias is its IPv4 alias, or zero. Home is the machine that has connected it; see [Directory.Second].
	Alias netip.Addr
	Home  string
	// Untrusted reports whether a machine with the rank member has reported its address and alias, which may then be those of another.
	Untrusted bool
	// AliasDistance decides between two such pods with one alias: the lower one gets it. It is below 65,536.
	AliasDistance int
	// Slot is its number among the children of Parent, from 0.
	Slot int
	// Revision is the revision of Parent that its spec comes from.
	Revision int64
	// Template identifies the spec that Parent gave it. After a rollback, pods of different revisions have the same.
	Template string
	// Sleeps reports whether its spec lets it sleep. A connection to it may then wait while its containers start.
	Sleeps bool
	// SleepsAfter is how long such a pod stays awake without traffic.
	SleepsAfter time.Duration
	// Fenced reports whether it belongs to a fork. Of the names outside the cluster, it may then look up only AllowedHosts.
	Fenced       bool     `json:",omitempty"`
	AllowedHosts []string `json:",omitempty"`
	// OpenProject reports whether an exemption keeps its project open to all others.
	OpenProject bool `json:",omitempty"`
	// Metadata reports whether it may reach link-local and metadata addresses.
	Metadata bool `json:",omitempty"`
}

// MatchHost reports whether one of [Pod.AllowedHosts] covers a name in lower case, without its last dot. A first * stands for any text.
func MatchHost(pattern, name string) bool {
	end, isWildcard := strings.CutPrefix(pattern, "*")
	return name == pattern || (isWildcard && strings.HasSuffix(name, end))
}

// isRestarting reports whether a pod that has been placed is on its way to serving.
func (p Pod) isRestarting() bool { return p.Wanted && !p.Down && !p.Serving && p.Address.IsValid() }

// Port is one port of a service.
type Port struct {
	Name     string
	Protocol string // tcp | udp
	Port     uint16
	// Target is the port that pods listen on. 0 selects the pod's port with this name, or else
	// Port.
	Target uint16
}

// Is reports whether a text is the name or the number of the port.
func (p Port) Is(text string) bool { return text == p.Name || text == strconv.Itoa(int(p.Port)) }

// of returns the port that a pod listens on.
func (p Port) of(pod Pod) uint16 {
	if p.Target != 0 {
		return p.Target
	}
	if n, ok := pod.Ports[p.Name]; ok {
		return n
	}
	return p.Port
}

// Spec is the desired state of a service. It is immutable.
type Spec struct {
	api.Key
	Select map[string]string
	// Parent selects the children of an object in place of labels. The names of these pods are
	// PodNames and a number.
	Parent, PodNames string

	Ports    []Port     // sorted by name
	Address  netip.Addr // zero if the service has only a name
	Affinity bool       // a client stays with one pod
	// Pool is the pool that External addresses come from.
	Pool string
	// External lists its addresses for clients outside the cluster.
	External []netip.Addr

	ID    string     // of its object
	Alias netip.Addr // the IPv4 alias of Address, or zero
	// Unready makes the name lead to running pods while none is ready.
	Unready bool
	// Local holds the further names that only the pods of its namespace know.
	Local LocalNames
	// Proxy is set for a site: it is the address of the machine itself, which is the only endpoint. Without a Pool, the site is internal.
	Proxy netip.Addr
	// Judged says that the revisions of Parent are compared by their failed requests, so each must get requests.
	Judged bool
	// Next names the pods that the rollout of Parent is about to change. All services treat them as [Outdated].
	Next []string
	// Admit lists the other projects whose pods may connect to its pods. With *, everybody may.
	Admit []string `json:",omitempty"`
}

// Selects reports whether the service selects a pod, ready or not.
func (s Spec) Selects(p Pod) bool {
	return !s.Proxy.IsValid() && !p.OneOff && p.Namespace == s.Namespace &&
		(s.Parent == "" || p.Parent == s.Parent) && Match(s.Select, p.Labels)
}

// Match reports whether labels have all the wanted values. An empty want matches everything.
func Match(want, labels map[string]string) bool {
	for k, v := range want {
		if have, ok := labels[k]; !ok || have != v {
			return false
		}
	}
	return true
}

// Endpoint is a pod behind a service.
type Endpoint struct {
	Pod     string // its name, in the service's namespace
	Address netip.Addr
	Ports   []uint16 // in the order of Spec.Ports
	// Alias and Second are the pod's IPv4 alias and its second address, or zero.
	Alias, Second netip.Addr
	// Sleeps is that of the [Pod].
	Sleeps bool
	// Far says that the service prefers other endpoints, because they are nearer to this machine.
	Far bool
}

// Endpoint returns a pod as an endpoint of the service, without its second address.
func (s Spec) Endpoint(p Pod) Endpoint {
	e := Endpoint{Pod: p.Name, Address: p.Address, Alias: p.Alias, Sleeps: p.Sleeps}
	for _, port := range s.Ports {
		e.Ports = append(e.Ports, port.of(p))
	}
	return e
}

func (e Endpoint) equal(o Endpoint) bool {
	return e.Pod == o.Pod && e.Address == o.Address && e.Second == o.Second && e.Sleeps == o.Sleeps && e.Far == o.Far &&
		slices.Equal(e.Ports, o.Ports)
}

// Service is a service with its current pods. It is immutable.
type Service struct {
	Spec
	Endpoints []Endpoint // sorted by pod name
	// Running are the pods that run, ready or not, sorted by name.
	Running []Endpoint
	// Fallback are the ready pods of machines in doubt that Endpoints leaves out, sorted by name. Sites retry with them.
	Fallback []Endpoint
	// Stopped says that none of its pods should be ready.
	Stopped bool
	// Restarting says that no pod serves with its current spec, and that one restarts or moves without a failure, or is about to.
	Restarting bool
}

// Machine is the part of a machine that services and names need.
type Machine struct {
	Name    string
	Address netip.Addr // zero if not known yet
	Alias   netip.Addr // the IPv4 alias of Address, or zero
	// Silent reports whether the machine does not answer this one.
	Silent bool
	// Doubtful reports whether the machine's pods may have ended: the machine is
	// silent, has missed several probes, or has just returned and may not have reported their state yet.
	Doubtful bool
	// Far reports whether the machine is known to be in another place than this one.
	Far bool
	// Near reports whether it is this machine, or is known to be in the same place. Until it is measured, it is neither.
	Near bool
}

// Owner is the owner of an address. Exactly one field is set.
type Owner struct {
	Pod     *Pod
	Service *Service
	Machine string
}

// ForSite returns a service as a site sees it that asks for a port. A Service that declares no ports, such as that of a Compose service
// whose image exposes them, has any TCP port that the site names by its number.
func (s Service) ForSite(port string) Service {
	number, err := strconv.ParseUint(port, 10, 16)
	if s.Parent != "" || len(s.Ports) > 0 || err != nil {
		return s
	}

	s.Ports = []Port{{Protocol: netstack.ProtocolTCP, Port: uint16(number)}}
	s.Endpoints, s.Fallback = slices.Clone(s.Endpoints), slices.Clone(s.Fallback)
	for _, list := range [][]Endpoint{s.Endpoints, s.Fallback} {
		for i := range list {
			list[i].Ports = []uint16{uint16(number)}
		}
	}
	return s
}
