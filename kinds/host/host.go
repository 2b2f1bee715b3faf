package host

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// Images makes images available on the machine.
type Images interface {
	// Ensure makes the image present and unpacked, and returns its manifest digest ("sha256:…").
	// The image comes from the machine itself, from other peers or from its registry. Ensure is
	// idempotent. If it fails, it returns a *lifecycle.Error with the code ImageNotFound,
	// RegistryUnreachable, RegistryUntrusted, RateLimited, ImagePlatform or Unauthorized.
	Ensure(ctx context.Context, ref string) (digest string, err error)
	// Refresh is like Ensure, but first resolves the reference again, also in its registry. If the registry fails and the
	// machine has the image, stale describes that failure.
	Refresh(ctx context.Context, ref string) (digest, stale string, err error)
}

// Containers runs a pod's containers.
type Containers interface {
	// Ensure makes the pod's containers run as specified, and returns the status of each. It is
	// idempotent: it leaves a running container alone if its spec is unchanged. If the spec has
	// changed, it creates the new task before it stops the old one. It stops and removes containers
	// that are no longer listed. It starts a container that has exited again, unless Restart
	// forbids that. While an init container runs, it leaves those after it alone, and omits their status.
	Ensure(ctx context.Context, pod PodSandbox, specs []ContainerSpec) ([]ContainerStatus, error)
	// Remove stops all containers of the pod (with the signal, and after the grace by force) and
	// removes them. It is idempotent.
	Remove(ctx context.Context, podID string) error
}

// ImageNotes remembers the last resolved tag of each container, outside of the replicated
// state, until the pod is removed.
type ImageNotes interface {
	// NoteImage notes the digest that a resolution has given. A failure only loses the note.
	NoteImage(podID, container, resolution, digest string)
	// NotedImage returns the digest of the last note, or "" if that is about another resolution.
	NotedImage(podID, container, resolution string) (digest string)
}

// Lookup finds existing containers.
type Lookup interface {
	// HasContainer reports whether the machine has a container of a pod, running or not. It is false if that is unknown.
	HasContainer(ctx context.Context, podID, container string) bool
}

// PodSandbox is the environment of a pod's containers.
type PodSandbox struct {
	ID        string // the object's identity, hex
	Namespace string
	Name      string
	NetNS     string // path of the pod's network namespace
	Hostname  string
	Resolv    string // content of /etc/resolv.conf
	Hosts     string // content of /etc/hosts
	Stop      StopSpec
	// MachineNames gives the pod the machine's own resolv.conf, and its hosts file followed by Hosts. An empty Hostname then
	// means the machine's, whose change restarts no container.
	MachineNames bool
	// Alias is the pod's IPv4 alias, or "". A change restarts the containers, which may have told it to others.
	Alias string
	// Rerun changes when a person asks for a restart. A change restarts the containers.
	Rerun string
	// Access is the role of the API socket that the containers have in [APIDir], or "" for none. A change restarts them.
	Access string
	// Awaits reports whether a sidecar keeps the containers after it from starting. Optional.
	Awaits func(ContainerStatus) bool
	// Worked reports whether a container has exited after its work, so that its restart is not counted. Optional.
	Worked func(Exit) bool
}

// APIDir is the directory in which the containers of a pod with access find their socket.
const APIDir = "/run/starling"

// StopSpec says how to stop a container.
type StopSpec struct {
	Signal string        // "SIGTERM"; empty: the image's
	Grace  time.Duration // then SIGKILL
	Last   bool          // after the pod's other containers
}

// Values of ContainerSpec.Role.
const (
	RoleInit    = "init"
	RoleSidecar = "sidecar"
)

// ContainerSpec is the desired state of one container.
type ContainerSpec struct {
	Name    string
	Role    string // empty, or one of the Role constants
	Image   string // reference
	Digest  string // resolved manifest digest
	Command []string
	Args    []string
	Env     map[string]string
	EnvFile string // holds further variables, which must not reach a disk; see Data
	WorkDir string
	User    string
	CPU     int64 // thousandths of a core; 0: no limit
	Memory  int64 // bytes; 0: no limit
	Disk    int64 // bytes outside of mounts; 0: no limit
	// Processes limits processes and threads; 0: the runtime's default.
	Processes int64
	Restart   string            // one of the Restart constants
	Mounts    []Mount           // sorted by Target
	Runtime   string            // OCI runtime name; empty: the default
	Ports     map[string]uint16 // by name
	Logs      int64             // bytes of output to keep; 0: the runtime's default
	Isolation Isolation
	// SkipEntrypoint runs Args, or the image's arguments, without the image's entrypoint.
	SkipEntrypoint bool
	// ReservedCPU and ReservedMemory are reservations below the limits; 0: the whole limit.
	ReservedCPU, ReservedMemory int64
	// MaxRestarts limits the restarts after failures with RestartOnFailure; 0: no limit.
	MaxRestarts uint32
	// PostStart runs after each start, and Ensure waits for it. A failure counts as an exit, unless they have succeeded at an
	// earlier start with this spec. PreStop runs before the stop signal and its grace.
	PostStart, PreStop []Hook
	// HasRun means that the container has started before. If this machine does not know it, it was stopped, moved or lost.
	HasRun bool
}

// Mount binds a directory of the machine into a container.
type Mount struct {
	Source, Target string
	ReadOnly       bool
	// FromImage fills an empty Source with the image's files at Target.
	FromImage bool
	// Files is a directory whose new and changed files are copied into Source. If File names one, only it is mounted.
	Files, File string
	// Exact copies Files with their own owners. Otherwise they belong to the container's user.
	Exact bool
	// Root is the mode and owner that a new Source gets, unless the image has a directory for it. Optional.
	Root Attributes
	// Foreign means that others control the files, so their set-user-ID bits and devices have no effect.
	Foreign bool
	// NoExec keeps the files from being executed.
	NoExec bool
	// Subpath is the part of Source to mount, or "" for all. No link may lead it out of Source.
	Subpath string
}

// ContainerStatus is the state of a container after Ensure. It has only facts that stay true while
// the container runs, and no measurements.
type ContainerStatus struct {
	Name      string
	ID        string // containerd container ID
	PID       uint32
	Digest    string
	StartedAt time.Time
	Restarts  uint32
	// Recycled is true if this call of Ensure has started it again after its work; see [PodSandbox.Worked].
	Recycled bool
	// Exited is true if the container has exited and must not be started again.
	Exited   bool
	ExitCode uint32
	OverDisk bool // see [Exit]
	OOM      bool
	Stalled  bool // see [Exit]
}

// Network connects a pod to the cluster's network.
type Network interface {
	// Attach creates the pod's network namespace with its address, and returns the path of the
	// namespace. It is idempotent: it repairs what is missing and keeps the rest. It returns a
	// *PortInUse if another program uses a host port, and a *netstack.LinkMissing if an interface needs a
	// link that the machine lacks. Everything else is connected even then.
	Attach(ctx context.Context, pod netstack.PodNetwork) (netnsPath string, err error)
	// Detach removes the namespace and everything else that Attach created. It is idempotent.
	Detach(ctx context.Context, podID string) error
	// Routes sets the machine's routes to the prefixes of other machines, and removes all other
	// routes of this program. It is idempotent, and adopts the routes of an earlier run.
	Routes(ctx context.Context, plan netstack.RoutePlan) error
}

// PortInUse is the error for a host port of a pod on which a program listens.
type PortInUse struct {
	Port uint16
	By   string // "nginx (pid 812)", or a part of the cluster, such as [ByTunnel]
}

// The parts of the cluster that listen on a machine. They stand in place of a program's name, in [PortInUse] and in
// [MachineFacts.Listening]. Machines store these values, so they never change.
const (
	ByPeer   = "the cluster's peer"
	ByTunnel = "the cluster's tunnel"
	BySites  = "the cluster's sites"
)

// IsCluster reports whether the holder of a port is a part of the cluster. Remedies must not advise stopping it.
func IsCluster(by string) bool { return by == ByPeer || by == ByTunnel || by == BySites }

// Error names the port and the program.
func (e *PortInUse) Error() string { return fmt.Sprintf("port %d %s %s", e.Port, InUse, e.By) }

// InUse is part of the message of a [PortInUse].
const InUse = "is in use on the host by"

// Facts describes the machine.
type Facts interface {
	// Probe returns the machine's inventory.
	Probe(ctx context.Context) (MachineFacts, error)
	// Runtime describes the container runtime. It returns an error if the runtime does not answer.
	Runtime(ctx context.Context) (RuntimeFacts, error)
	// OwnPrefix returns this machine's /96. It derives from identities and never changes.
	OwnPrefix() netip.Prefix
}

// RuntimeFacts describes the container runtime and the space for its data.
type RuntimeFacts struct {
	Version  string   // "containerd 1.6.20"
	Runtimes []string // the OCI runtimes that pods can name, sorted
	// Full says which disk has too little space for more pods, and what fills it. It is empty while
	// there is space.
	Full string
}

// MachineFacts is a machine's capacity and description.
type MachineFacts struct {
	CPU          int64 // thousandths of a core
	Memory       int64 // bytes
	OS           string
	Kernel       string
	Architecture string
	Version      string // of this program
	Level        int    // the highest that this program supports
	Address      string // at which other machines reach this one
	// LAN is the /64 of the LAN from which pods get their addresses. It is zero in mode routed.
	LAN netip.Prefix
	// IPv4Networks are the networks that the machine has routes to, apart from its default route and its pods.
	IPv4Networks []netip.Prefix
	// Delegated is true in mode cloud, where a custom loop assigns the pods' addresses.
	Delegated bool
	// NoMemoryCgroup is true if the kernel can't limit the memory of containers.
	NoMemoryCgroup bool
	// NoSync says why the machine can't keep synchronous volumes, with the remedy. It is empty if the machine can keep them.
	NoSync string
	// CDI has the names of the machine's CDI devices. Devices has its paths below /dev, or none if they are unknown.
	CDI, Devices []string
	// Listening names the programs that listen on ports that pods want as host ports.
	Listening map[uint16]string
	// PoolAddresses are the addresses of pools that the machine answers for, sorted.
	PoolAddresses []netip.Addr
	// PublicAddresses are the machine's own public addresses, at most one of each IP family.
	PublicAddresses []netip.Addr
	// SeenAddress is the public address at which managers see the machine through a NAT, or invalid if there is none.
	// It is nil while that is unknown, after a start of the peer.
	SeenAddress *netip.Addr
	// LackedSitePort is the first of the ports 80 and 443 that fails to lead to the sites, or 0. It is nil while that is unknown.
	LackedSitePort *int64
	Upgrade        Upgrade
	Shutdown       Shutdown
}

// LoopCaller calls the custom loops that are attached to this peer.
type LoopCaller interface {
	// Call makes the loop run or undo a step, and returns the outputs. It ends with ctx. It returns
	// a *lifecycle.Error with code LoopDetached if the loop is not attached.
	Call(ctx context.Context, c LoopCall) (lifecycle.Outputs, error)
}

// LoopCall is one call of a custom loop.
type LoopCall struct {
	Kind, Loop, Step string
	Undo             bool
	Inputs           lifecycle.Inputs
}

// Detached returns the message for a custom loop whose program is not attached.
func Detached(loop, machine string) string {
	return fmt.Sprintf("custom loop %s is not attached on %s; start its program there", loop, machine)
}

// Tunnels is the machine's WireGuard device.
type Tunnels interface {
	// Ensure creates or removes the device, and returns what other machines must know about it, or
	// the zero netstack.TunnelEnd if there is no device. If on is nil, the option with which the peer was
	// started decides. Without that, only an exempt machine may lack a device. Ensure is idempotent.
	Ensure(ctx context.Context, on *bool, exempt bool) (netstack.TunnelEnd, error)
}
