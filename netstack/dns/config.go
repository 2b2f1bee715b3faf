package dns

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"

	"github.com/miekg/dns"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/service"
)

// Directory finds pods, services and machines. Its methods may be called concurrently. Package
// service implements it.
type Directory interface {
	// Synced reports whether the directory is complete, so that a missing name does not exist.
	Synced() bool
	Pod(k api.Key) (service.Pod, bool)
	Named(namespace, name string) (service.Service, bool)
	Services() []service.Service
	Machine(name string) (service.Machine, bool)
	Owner(a netip.Addr) (service.Owner, bool)
}

// Upstream sends a query to a resolver and returns its answer. It must not keep or change the
// query.
type Upstream func(ctx context.Context, query *dns.Msg) (*dns.Msg, error)

// Config configures a Server. All fields but Machine, Port, Search, PodNamespace and OpenFence are required.
type Config struct {
	// Machine is the path of the network namespace to listen in and to ask from; the process's own if empty.
	Machine string
	// Address is the machine's address in the cluster. It need not exist yet. Port is 53 if 0.
	Address netip.Addr
	Port    uint16
	// ListenPort is the port of the sockets, if the machine's rules lead there from Port. Optional.
	ListenPort uint16
	// Cluster is the cluster's prefix. The server answers clients in it, and for its reverse names.
	Cluster netip.Prefix
	// NAT64 is the prefix by which translated pods reach IPv4.
	NAT64     netip.Prefix
	Directory Directory
	// Upstream answers queries for all other names.
	Upstream Upstream
	// Search returns the machine's search domains. Optional.
	Search func() []string
	// PodNamespace returns the path of a pod's network namespace. Without it, the machine asks all name servers that pods name.
	PodNamespace func(podID string) string
	// OpenFence lets the pods of a fork connect to the addresses of an allowed host.
	OpenFence func(ctx context.Context, namespace, host string, addresses []netip.Addr) error
	// Translated reports whether a pod with this IPv4 mode reaches IPv4 by translation.
	Translated func(mode string) bool
	Log        *slog.Logger
}

func (c Config) validate() error {
	switch {
	case !c.Address.Is6():
		return fmt.Errorf("address %v: it must be an IPv6 address", c.Address)
	case !c.Cluster.IsValid():
		return errors.New("the cluster's prefix is missing")
	case c.Directory == nil || c.Upstream == nil || c.Translated == nil || c.Log == nil:
		return errors.New("Directory, Upstream, Translated and Log are required")
	}
	return nil
}
