package portrelay

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/ipv4/relay"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/peer"
)

const (
	// lookEvery is the time between two looks at the machine's sockets, whose changes the kernel doesn't report.
	lookEvery = 500 * time.Millisecond
	// requery is how often Run looks at the core if it reports no turn, as a rebuilt one doesn't.
	requery = 10 * time.Second
	// pause follows each look, so that a burst of turns leads to one.
	pause = 100 * time.Millisecond
)

// Config configures [Relays]. All fields are required.
type Config struct {
	Core      *peer.Driver
	Directory *service.Directory
	// Machine is the machine's address in the cluster.
	Machine netip.Addr
	// Namespace returns the path of a pod's network namespace.
	Namespace func(podID string) string
	// Reserved reports whether the cluster needs a port of the machine for something else.
	Reserved func(port uint16) bool
	Log      *slog.Logger
}

// link is a port in a network namespace, and its target in that of the machine.
type link struct {
	namespace string // a path, or "" for the machine's
	inode     uint64 // of the namespace, since a new one may take the path
	protocol  string
	at, to    netip.AddrPort
}

// Relays keeps the ports of this machine's pods open.
type Relays struct {
	cfg Config
	// changed has capacity 1. A token means that the findings have changed.
	changed chan struct{}

	// Only Run uses these.
	open    map[link]context.CancelFunc
	sockets socketOwners

	mu       sync.Mutex // guards the fields below
	loopback loopback
	refused  []claim
}

// New returns relays. It starts nothing.
func New(cfg Config) *Relays {
	return &Relays{cfg: cfg, changed: make(chan struct{}, 1), open: map[link]context.CancelFunc{}}
}

func (r *Relays) String() string { return "port relays" }

// Run follows the pods of this machine until the context ends.
func (r *Relays) Run(ctx context.Context) error {
	for syncs.After(ctx, pause) {
		turned := r.cfg.Core.Turned()
		next, err := r.look(ctx)
		if err != nil && ctx.Err() == nil {
			r.cfg.Log.Warn("the relayed ports are not up to date", "error", err)
		}

		waiting, cancel := context.WithTimeout(ctx, next)
		syncs.Await(waiting, turned)
		cancel()
	}
	return nil
}

// look opens and closes ports. It returns the time until the next look.
func (r *Relays) look(ctx context.Context) (next time.Duration, err error) {
	var here []*lifecycle.Object
	kept := map[api.Key]exemption.Ports{}
	err = r.cfg.Core.Query(ctx, func(c *peer.Core) {
		here = openPods(c)
		for _, o := range here {
			if len(pod.LoopbackPorts(o.Fields)) > 0 {
				kept[o.Key] = exemption.PortsOf(c.Cluster(nil), o, c.Self().Name)
			}
		}
	})
	if err != nil {
		return requery, err
	}
	here = slices.DeleteFunc(here, func(o *lifecycle.Object) bool { return !o.Results["network"].Outputs.Has("status.network.namespace") })

	claims := claimsOf(here, kept, r.cfg.Directory)
	sharing := slices.DeleteFunc(here, func(o *lifecycle.Object) bool { return !slices.Contains(o.Fields.Strings("spec.host"), "network") })
	if len(claims)+len(sharing) == 0 {
		r.set(ctx, r.loopbackLinks(nil, nil))
		return requery, nil
	}

	listeners, err := machineListeners()
	if err != nil {
		return requery, err
	}
	r.set(ctx, append(r.loopbackLinks(claims, listeners), r.hostLinks(sharing, listeners)...))
	return lookEvery, nil
}

// openPods returns the pods of this machine, except those whose ports a takeover from Docker keeps closed.
func openPods(c *peer.Core) []*lifecycle.Object {
	cluster := c.Cluster(nil)
	return slices.DeleteFunc(slices.Clone(c.Here()), func(o *lifecycle.Object) bool {
		record, exists := cluster.Object(config.Key(o.Key.Namespace, config.Takeover))
		return exists && config.ClosesPorts(record)
	})
}

// set opens these links, and closes all others.
func (r *Relays) set(ctx context.Context, wanted []link) {
	for l, stop := range r.open {
		if !slices.Contains(wanted, l) {
			stop()
			delete(r.open, l)
		}
	}

	for _, l := range wanted {
		if r.open[l] == nil {
			serving, stop := context.WithCancel(ctx)
			r.open[l] = stop
			go l.serve(serving) // nothing waits for it, since a client may keep its connection for ever
		}
	}
}

// serve relays until the context ends. It tries again after a failure, as when the process is out of descriptors.
func (l link) serve(ctx context.Context) {
	for {
		err := relay.Forward(ctx, l.namespace, l.protocol, l.at, l.to)
		if err == nil || !syncs.After(ctx, time.Second) {
			return
		}
	}
}

func machineListeners() ([]linux.Listener, error) {
	fd, err := linux.OpenNamespace("")
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	return linux.Listening(fd)
}
