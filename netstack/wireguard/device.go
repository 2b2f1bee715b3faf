package wireguard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// Device is a machine's WireGuard device.
type Device struct {
	cfg      Config
	now      func() time.Time
	steering *steering
	port     atomic.Uint32 // one of those in cfg; changed only with mu held

	mu       sync.Mutex // guards the fields below
	backend  backend    // nil while the device is off
	mode     Mode
	mtu      int
	underlay int // the MTU of the machine's links
	wanted   map[Key]Peer
	heard    map[Key]hearing
	sample   sample // the latest reading of all tunnels; zero after a change of the peers
}

// backend is one kind of device. Its methods are called in the machine's namespace.
type backend interface {
	// configure sets the device's own key and port, and applies the changes of peers. The port 0 keeps the port. A device in this
	// process always keeps the one that it was opened with.
	configure(private Key, port uint16, changes []change) error
	peers() ([]state, error)
	// alive reports whether the device still exists.
	alive() bool
	// close closes the device, which may persist. remove deletes it.
	close() error
	remove() error
	kind() string
}

// New returns a Device. It changes nothing.
func New(cfg Config) (*Device, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("configure WireGuard: %w", err)
	}
	d := &Device{cfg: cfg, now: time.Now, wanted: map[Key]Peer{}, heard: map[Key]hearing{}}
	d.steering = newSteering(d)
	d.port.Store(uint32(cfg.Port))
	return d, nil
}

// String returns the task's name.
func (d *Device) String() string { return "wireguard " + d.cfg.Link }

// Run records which peers are heard, and chooses their endpoints, until the context ends. It then closes the device.
func (d *Device) Run(ctx context.Context) error {
	for syncs.Tick(ctx, sampling) {
		d.review()
	}
	d.steering.stop()
	return d.close()
}

// review reads all tunnels, and shows them to the steering.
func (d *Device) review() {
	list, err := d.Tunnels()
	if err != nil {
		d.cfg.Log.Debug("check the tunnels", "error", err)
		return
	}
	d.steering.review(list)
}

func (d *Device) close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.backend == nil {
		return nil
	}
	b := d.backend
	d.backend = nil
	return b.close()
}

// Mode says whether a machine has a device.
type Mode int

// The modes. On uses the kernel's WireGuard, or else that of this process. Auto is for a machine whose exemption lets it send in
// clear: it is On if the kernel has WireGuard and one of the ports is free, and otherwise Off.
const (
	Auto Mode = iota
	On
	Off
)

// Ensure creates or deletes the device, and returns the facts that other machines need. They are
// zero if the device is off. Ensure is idempotent.
func (d *Device) Ensure(mode Mode) (facts Facts, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mode = mode
	err = d.within(func() error {
		if mode == Off {
			return d.off()
		}
		err := d.onFreePort()
		if mode == Auto && (errors.Is(err, errNoKernel) || errors.Is(err, unix.EADDRINUSE)) {
			d.cfg.Log.Warn("WireGuard is off, so the pods' traffic is not encrypted", "reason", err)
			return d.off()
		}
		if err == nil {
			facts = d.facts()
		}
		return err
	})
	if err != nil {
		return facts, fmt.Errorf("set up WireGuard: %w", err)
	}
	return facts, nil
}

// onFreePort is like on, but goes through the spare ports while the port is in use. The caller holds mu.
func (d *Device) onFreePort() error {
	err := d.on()
	for _, port := range d.cfg.Spare {
		if !errors.Is(err, unix.EADDRINUSE) {
			break
		}
		if b := d.backend; b != nil { // the kernel binds the port only when the link comes up
			d.backend = nil
			if err := b.remove(); err != nil {
				return err
			}
		}
		d.port.Store(uint32(port))
		err = d.on()
	}

	if errors.Is(err, unix.EADDRINUSE) {
		d.port.Store(uint32(d.cfg.Port))
		return fmt.Errorf("UDP port %d is in use; find the program with `ss -lnup 'sport = :%[1]d'`: %w", d.cfg.Port, err)
	}
	return err
}

func (d *Device) listenPort() uint16 { return uint16(d.port.Load()) }

func (d *Device) within(f func() error) error { return linux.In(d.cfg.Machine, f) }

// off deletes the device, even if an earlier process created it. The caller holds mu.
func (d *Device) off() error {
	if b := d.backend; b != nil {
		d.backend = nil
		clear(d.wanted)
		d.sample = sample{}
		return b.remove()
	}
	return linux.DeleteLink(d.cfg.Link)
}

// on creates the device if it does not exist, and sets up its link. The caller holds mu.
func (d *Device) on() error {
	if d.backend != nil && !d.backend.alive() {
		d.cfg.Log.Warn("the WireGuard device has disappeared; creating it again", "link", d.cfg.Link)
		_ = d.backend.close()
		d.backend = nil
	}
	underlay, err := d.cfg.Underlay()
	if err != nil {
		return fmt.Errorf("find the MTU of the links that tunnels go over: %w", err)
	}
	d.underlay, d.mtu = underlay, max(underlay-overhead, minMTU)
	if d.backend == nil {
		if err := d.open(); err != nil {
			return err
		}
	} else if p, own := d.backend.(*process); own {
		if d.mode == Auto {
			return errNoKernel
		}
		if err := p.start(); err != nil { // its port may have been taken while the link was down
			return err
		}
	}
	return d.fitLink()
}

// fitLink sets up the link with an MTU that fits the routes to all peers. They may use another link than the default
// route. Over a route that is too narrow even for IPv6's minimum, the kernel fragments. The caller holds mu.
func (d *Device) fitLink() error {
	peers, err := d.backend.peers()
	if err != nil {
		return err
	}
	var mtus []int
	for _, p := range peers {
		mtu, err := linux.RouteMTU(p.Endpoint.Addr())
		if err != nil {
			continue // without a route, the peer gets no packets
		}
		// The endpoint is a forwarder, or the private address of another place that this machine has too. The tunnel may
		// become direct at any time.
		if p.Endpoint.Addr().IsLoopback() || mtu >= loopbackMTU {
			mtu = d.underlay
		}
		mtus = append(mtus, mtu)
	}
	if len(mtus) > 0 {
		d.mtu = max(slices.Min(mtus)-overhead, minMTU)
	}
	return setUpLink(d.cfg.Link, d.mtu)
}

// open creates the device with the wanted peers. An adopted device keeps its peers until SetPeers,
// because they carry traffic. The caller holds mu.
func (d *Device) open() error {
	var b backend
	err := errNoKernel
	if !d.cfg.InProcess {
		b, err = openKernel(d.cfg.Link)
	}
	if errors.Is(err, errNoKernel) && d.mode == On {
		b, err = openProcess(d.cfg, d.listenPort(), d.mtu)
	}
	if err != nil {
		return err
	}
	if err := b.configure(d.cfg.Private, d.listenPort(), plan(nil, nil, d.wanted, d.now())); err != nil {
		return errors.Join(err, b.close())
	}
	d.backend = b
	d.cfg.Log.Info("WireGuard is set up", "device", b.kind(), "link", d.cfg.Link, "port", d.listenPort(), "mtu", d.mtu)
	return nil
}

// Facts returns the facts that other machines need. on is false while the device is off.
func (d *Device) Facts() (facts Facts, on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.backend == nil {
		return facts, false
	}
	return d.facts(), true
}

func (d *Device) facts() Facts {
	return Facts{Public: d.cfg.Private.PublicKey(), Port: d.listenPort(), Kind: d.backend.kind(), MTU: d.mtu}
}

// Purge deletes the device that a process has left on this machine.
func Purge() error {
	if err := linux.DeleteLink(netstack.TunnelLink); err != nil {
		return fmt.Errorf("purge WireGuard: %w", err)
	}
	return nil
}

// SetPeers replaces the device's peers. It is idempotent. It returns an error if peers is not empty
// while the device is off.
func (d *Device) SetPeers(peers []Peer) error {
	added, err := d.setPeers(peers)
	if err != nil || d.cfg.Paths == nil {
		return err
	}

	d.review() // an adopted device may still point at the forwarders of an earlier process
	for _, machine := range added {
		if d.cfg.Paths.Link(machine).Connected {
			d.steering.check(machine)
		}
	}
	return nil
}

// setPeers replaces the device's peers, and returns the machines that are new.
func (d *Device) setPeers(peers []Peer) (added []string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.backend == nil {
		if len(peers) == 0 {
			return nil, nil
		}
		return nil, errors.New("set WireGuard's peers: the device is not set up")
	}
	wanted := make(map[Key]Peer, len(peers))
	for _, p := range peers {
		wanted[p.Public] = p
		if _, known := d.wanted[p.Public]; !known {
			added = append(added, p.Machine)
		}
	}
	for key := range d.heard {
		if _, ok := wanted[key]; !ok {
			delete(d.heard, key)
		}
	}
	d.sample = sample{}
	err = d.within(func() error {
		have, err := d.backend.peers()
		if err != nil {
			return err
		}
		if err := d.backend.configure(d.cfg.Private, d.listenPort(), plan(have, d.wanted, wanted, d.now())); err != nil {
			return err
		}
		return d.fitLink()
	})
	if err != nil {
		return nil, fmt.Errorf("set WireGuard's peers: %w", err)
	}
	d.wanted = wanted
	return added, nil
}

// Repair restores the device if it is on and others have changed or deleted it.
func (d *Device) Repair() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.backend == nil {
		return nil
	}
	if err := d.within(d.on); err != nil {
		return fmt.Errorf("repair WireGuard: %w", err)
	}
	return nil
}

// setUpLink sets the MTU of the device's link and sets the link up.
func setUpLink(name string, mtu int) error {
	settings := "net/ipv6/conf/" + name + "/"
	return linux.SetLink(netstack.Plan{
		Links: []netstack.Link{{Name: name, MTU: mtu}},
		Sysctls: []netstack.Sysctl{
			{Key: settings + "disable_ipv6", Value: "0"}, {Key: settings + "accept_ra", Value: "0"}, {Key: settings + "addr_gen_mode", Value: "1"},
		},
	})
}
