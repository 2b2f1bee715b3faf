package host

// Isolation holds a container's differences from the default isolation. Its JSON is part of the hash by which a peer
// adopts running containers, so names must stay and empty fields must be omitted.
type Isolation struct {
	// Add and Drop list capabilities, as in NET_ADMIN, or ALL.
	Add        []string `json:",omitempty"`
	Drop       []string `json:",omitempty"`
	Privileged bool     `json:",omitempty"`
	AnySyscall bool     `json:",omitempty"`
	Setuid     bool     `json:",omitempty"`
	ReadOnly   bool     `json:",omitempty"` // the root file system
	// HostNetwork and HostPID share the machine's namespaces.
	HostNetwork bool                 `json:",omitempty"`
	HostPID     bool                 `json:",omitempty"`
	Devices     []Device             `json:",omitempty"`
	Groups      []string             `json:",omitempty"`
	Tmpfs       map[string]int64     `json:",omitempty"` // bytes by path; 0: half of the machine's memory
	Ulimits     map[string][2]uint64 `json:",omitempty"` // soft and hard, by names such as nofile
	Sysctls     map[string]string    `json:",omitempty"`
	// Reaper puts a first process in front of the program. Stdin, one of the Stdin constants, implies it.
	Reaper bool   `json:",omitempty"`
	Stdin  string `json:",omitempty"`
	// Idle runs only that first process, which waits for SIGTERM. The program is the default for the container's commands.
	Idle bool `json:",omitempty"`
	// NoNetwork gives the container a network of its own, with only a loopback interface.
	NoNetwork bool `json:",omitempty"`
	// TmpfsOptions holds further options of the mounts in Tmpfs, such as noexec, by path.
	TmpfsOptions map[string][]string `json:",omitempty"`
	// DockerDefaults raises the soft limit of open files, and gives the container the files that Docker adds.
	DockerDefaults bool `json:",omitempty"`
	// CDI requests devices from the machine's CDI files, as in nvidia.com/gpu=0 or gpu:2.
	CDI []string `json:",omitempty"`
}

// Values of Isolation.Stdin.
const (
	StdinOpen     = "open"
	StdinTerminal = "terminal"
)

// Device is a device of the machine, or a directory of devices. Access has some of the letters rwm.
type Device struct{ Source, Target, Access string }
