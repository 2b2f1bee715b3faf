package pod

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/netstack"
)

// FieldMachineNames gives a pod in its machine's network the machine's host name, hosts file and resolv.conf.
const FieldMachineNames = "spec.machineNames"

// FieldMetadata lets a pod reach link-local addresses, and the metadata service of a cloud.
const FieldMetadata = "spec.network.metadata"

var isolationFields = []api.Field{
	{Path: "spec.containers.*.security.add", Type: api.TypeStrings,
		Doc: "Further capabilities, as in [NET_ADMIN], or [ALL]. By default, root has CHOWN, DAC_OVERRIDE, FOWNER, FSETID, KILL, NET_BIND_SERVICE, SETFCAP, SETGID, SETPCAP, SETUID and SYS_CHROOT."},
	{Path: "spec.containers.*.security.drop", Type: api.TypeStrings,
		Doc: "Capabilities to take away, or [ALL] for all that add doesn't name."},
	{Path: "spec.containers.*.security.readonly", Type: api.TypeBool, Computed: "false",
		Doc: "Whether the image's files are read-only. /run is a tmpfs then, except with Docker's defaults."},
	{Path: "spec.containers.*.security.setuid", Type: api.TypeBool, Computed: "false",
		Doc: "Whether programs such as sudo can gain privileges."},
	{Path: "spec.containers.*.security.anySyscall", Type: api.TypeBool, Computed: "false",
		Doc: "Turns off the filter of system calls (seccomp)."},
	{Path: "spec.containers.*.security.privileged", Type: api.TypeBool, Computed: "false",
		Doc: "Gives the container all capabilities, devices and system calls. It can then take over its machine, and so the " +
			"cluster. It has no AppArmor profile. Nor has one that adds SYS_ADMIN or ALL, or has host: [pid]."},
	{Path: "spec.containers.*.security.noNetwork", Type: api.TypeBool, Computed: "false",
		Doc: "Gives the container only a loopback interface of its own, instead of the pod's network."},
	{Path: "spec.containers.*.reaper", Type: api.TypeBool, Computed: "false",
		Doc: "Runs the program under a first process that passes signals on and collects orphans. Its memory counts as the container's."},
	{Path: "spec.containers.*.stdin", Type: api.TypeString, Enum: []string{host.StdinOpen, host.StdinTerminal},
		Doc: "Gives the program a standard input that never ends, or a terminal. It receives no input. It implies reaper."},
	{Path: "spec.containers.*.groups", Type: api.TypeStrings,
		Doc: "Further groups of the user, by name or number."},
	{Path: "spec.containers.*.devices", Type: api.TypeStrings,
		Doc: "Devices of the machine, or directories of them, as in [/dev/kvm, \"/dev/sdb:/dev/disk:r\"]. " +
			"The pod runs on a machine that has them. Machines don't report paths outside of /dev, consoles, loop devices and the like, " +
			"or any if their names exceed 12Ki; choose the machine with spec.require then. If a path disappears, the pod moves with its " +
			"volumes to a machine that has it, so name a particular stick by /dev/serial/by-id."},
	{Path: "spec.containers.*.ulimits.*", Type: api.TypeString,
		Doc: "One limit, as a number or as SOFT:HARD. -1 means no limit. The default of nofile is 1024:524288."},
	{Path: "spec.host", Type: api.TypeStrings,
		Doc: "The namespaces shared with the machine: network, pid, or both. With network, the containers use the machine's " +
			"addresses and name servers, and no Allow limits them. The pod's own address leads to the first 256 ports on which they " +
			"listen, except on the loopback. These connections pass the machine's input firewall, and end when the peer restarts. A " +
			"Service for such ports takes the role privileged."},
	{Path: FieldMetadata, Type: api.TypeBool, Computed: "false", Since: level.Privacy,
		Doc: "Whether the pod can connect to link-local addresses, and to the metadata services of clouds, which may hand out the " +
			"machine's credentials. It takes the role privileged. The pod can always ask its own nameservers."},
	{Path: "spec.sysctls.*", Type: api.TypeString,
		Doc: "The value of one setting. A setting of the network that you remove keeps its value until the pod moves."},
	{Path: "spec.hostname", Type: api.TypeString, Computed: "the pod's name",
		Doc: "The host name in the containers. Other pods don't know it."},
	{Path: FieldMachineNames, Type: api.TypeBool, Computed: "false",
		Doc: "Whether a pod in its machine's network has the machine's names. " +
			"It gets copies of /etc/hosts and /etc/resolv.conf, and without spec.hostname the machine's host name."},
	{Path: "spec.extraHosts.*", Type: api.TypeStrings,
		Doc: "The addresses of one name. The word machine stands for the pod's machine: its IPv6 address, " +
			"or 192.0.0.7 in a pod with an alias."},
}

var isolationGroups = []api.Group{
	{Path: "spec.containers.*.security", Doc: "What the container may do. `peer plan` warns of settings that weaken its isolation."},
	{Path: "spec.containers.*.ulimits", Doc: "Limits of each process, by name, as in nofile or memlock."},
	{Path: "spec.containers.*.ulimits.*", Key: matching("limit", ulimitName, "write a name such as nofile, nproc or memlock")},
	{Path: "spec.sysctls", Doc: "Settings of the kernel that apply to the pod alone, by name, as in net.core.somaxconn."},
	{Path: "spec.sysctls.*", Key: matching("setting of a pod", sysctlName, "set it on the machine")},
	{Path: "spec.extraHosts", Doc: "Further names in /etc/hosts."},
	{Path: "spec.extraHosts.*", Key: hostKey},
}

var (
	ulimitName = lazy.Regexp(`^(as|core|cpu|data|fsize|locks|memlock|msgqueue|nice|nofile|nproc|rss|rtprio|rttime|sigpending|stack)$`)
	sysctlName = lazy.Regexp(`^(net\.|fs\.mqueue\.|kernel\.(msg|sem|shm))[\w.-]*$`)
	hostKey    = matching("host name", lazy.Regexp(`^\w[\w.-]{0,252}$`), "write letters, digits, dots and hyphens")

	capabilities = strings.Fields(`ALL AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE CHOWN DAC_OVERRIDE
		DAC_READ_SEARCH FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE MKNOD NET_ADMIN
		NET_BIND_SERVICE NET_BROADCAST NET_RAW PERFMON SETFCAP SETGID SETPCAP SETUID SYSLOG SYS_ADMIN SYS_BOOT SYS_CHROOT SYS_MODULE
		SYS_NICE SYS_PACCT SYS_PTRACE SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM`)
	defaultCapabilities = strings.Fields(`CHOWN DAC_OVERRIDE FOWNER FSETID KILL NET_BIND_SERVICE SETFCAP SETGID SETPCAP SETUID SYS_CHROOT`)
)

func matching(name string, pattern func() *regexp.Regexp, remedy string) api.KeyRule {
	return api.KeyRule{Name: name, Check: func(key string) error {
		if !pattern().MatchString(key) {
			return fmt.Errorf("%q is not a %s; %s", key, name, remedy)
		}
		return nil
	}}
}

func shares(f api.Fields, namespace string) bool {
	return slices.Contains(fields.PodSpec(f).Host(), namespace)
}

// isAddress reports whether a text is an IP address that can stand in a line of /etc/hosts. The parser takes any text as a zone.
func isAddress(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r == '#' })
}

// hostRules checks the pod's names, and what it shares with its machine.
func hostRules(f api.Fields, add api.Report) {
	for _, name := range f.Strings("spec.host") {
		if name != "network" && name != "pid" {
			add("spec.host", "%q is unknown; write network or pid", name)
		}
	}
	if name := f.String("spec.hostname"); f.Has("spec.hostname") && (hostKey.Check(name) != nil || len(name) > 64) {
		add("spec.hostname", "%q is not a host name; write up to 64 letters, digits, dots and hyphens", name)
	}
	for _, name := range f.Keys("spec.extraHosts") {
		at := api.Child("spec.extraHosts", name)
		for _, address := range f.Strings(at) {
			if !isAddress(address) && address != "machine" {
				add(at, "%q is neither an IP address nor the word machine", address)
			}
		}
	}
	for _, address := range f.Strings("spec.network.nameservers") {
		if !isAddress(address) {
			add("spec.network.nameservers", "%q is not an IP address", address)
		}
	}
	if !shares(f, "network") {
		if f.Bool(FieldMachineNames) {
			add(FieldMachineNames, "only a pod in its machine's network has the machine's names; add host: [network], or leave it out")
		}
		return
	}
	for _, at := range f.Paths() {
		for _, own := range []string{"ports.*", "probes.*.http", "probes.*.tcp", "probes.*.grpc"} {
			if api.Match("spec.containers.*."+own, at) {
				add(at, "a pod in its machine's network has no ports of its own, and only exec probes; for a site, name the port in a Service")
			}
		}
	}
}

// isolationRules checks the container at a path.
func isolationRules(f api.Fields, at string, add api.Report) {
	for _, list := range []string{at + ".security.add", at + ".security.drop"} {
		for _, name := range f.Strings(list) {
			if !slices.Contains(capabilities, name) {
				add(list, "%q is not a capability, such as NET_ADMIN%s", name, api.DidYouMean(name, capabilities))
			}
		}
	}
	if f.Bool(at+".security.noNetwork") && (shares(f, "network") || len(f.Keys(at+".ports")) > 0) {
		add(at+".security.noNetwork", "a container without a network has no ports, and doesn't share the machine's network")
	}
	deviceRules(f, at, add)
	for _, name := range f.Keys(at + ".ulimits") {
		if _, ok := parseUlimit(f.String(at + ".ulimits." + name)); !ok {
			add(at+".ulimits."+name, "write a number, or a soft and a higher hard limit, as in 1024:65536")
		}
	}
}

func parseUlimit(text string) (limits [2]uint64, ok bool) {
	soft, hard, _ := strings.Cut(text, ":")
	for i, s := range []string{soft, cmp.Or(hard, soft)} {
		n, err := strconv.ParseInt(s, 10, 64)
		if err != nil || n < -1 {
			return limits, false
		}
		limits[i] = uint64(n)
	}
	return limits, limits[0] <= limits[1]
}

func isolation(spec fields.PodSpec, container string) host.Isolation {
	f, c := api.Fields(spec), spec.Containers().Get(container)
	security := c.Security()
	i := host.Isolation{
		Add: security.Add(), Drop: security.Drop(), Privileged: security.Privileged(), AnySyscall: security.AnySyscall(),
		Setuid: security.Setuid(), ReadOnly: security.Readonly(), NoNetwork: security.NoNetwork(),
		HostNetwork: shares(f, "network"), HostPID: shares(f, "pid"), Groups: c.Groups(),
		Reaper: c.Reaper(), Stdin: c.Stdin(), Idle: spec.HasOneOff(), DockerDefaults: hasDockerDefaults(c),
		Devices: devicesOf(f, container), CDI: c.CDI(),
	}
	for name, value := range spec.Sysctls().All() {
		put(&i.Sysctls, name, value)
	}
	for name, text := range c.Ulimits().All() {
		limits, _ := parseUlimit(text)
		put(&i.Ulimits, name, limits)
	}
	for _, m := range c.Mounts().All() {
		if m.HasTmpfs() {
			put(&i.Tmpfs, m.Path(), m.Tmpfs())
			if options := m.Options(); len(options) > 0 {
				put(&i.TmpfsOptions, m.Path(), options)
			}
		}
	}
	return i
}

// put sets a key of a map that is nil while it is empty.
func put[V any](m *map[string]V, key string, value V) {
	if *m == nil {
		*m = map[string]V{}
	}
	(*m)[key] = value
}

// hostsFile returns the content of /etc/hosts, or "" for the default. With the machine's names, it returns the lines to add.
func hostsFile(r containerReads, pod string, machine netip.Addr) (text string) {
	switch name := ownNames(r.Spec); {
	case r.Alias.Present:
		text = fmt.Sprintln(r.Alias.Value, cmp.Or(name, pod))
		machine = netstack.MachineIPv4 // where host ports and programs without IPv6 answer
	case name != "" && shares(api.Fields(r.Spec), "network"):
		text = "127.0.1.1 " + name + "\n"
	case name != "":
		text = fmt.Sprintln(netstack.SelfIPv4, name)
	}
	for name, addresses := range r.Spec.ExtraHosts().All() {
		for _, address := range addresses {
			text += fmt.Sprintln(strings.Replace(address, "machine", machine.String(), 1), name)
		}
	}
	if text == "" || r.Spec.MachineNames() {
		return text
	}
	return "127.0.0.1 localhost\n::1 localhost\n" + text
}

// ownNames returns the host name of a spec for /etc/hosts. With Docker's defaults, its first label follows.
func ownNames(spec fields.PodSpec) string {
	name := spec.Hostname()
	if first, _, dotted := strings.Cut(name, "."); dotted && usesDockerDefaults(api.Fields(spec)) {
		return name + " " + first
	}
	return name
}

// Weakened returns the settings of a spec that weaken the isolation of its containers.
func Weakened(f api.Fields) (list []string) {
	patterns := []string{
		"security.add", "security.setuid", "security.anySyscall", "security.privileged", "devices", "mounts.*.machine", "mounts.*.share",
		"ulimits.rtprio", "cdi",
	}
	for _, at := range f.Paths() {
		weak := at == "spec.host" || at == FieldMetadata || api.Match("spec.network.interfaces.*.attach", at) ||
			(at == FieldAccess && hasClusterAccess(f)) ||
			slices.ContainsFunc(patterns, func(p string) bool { return api.Match("spec.containers.*."+p, at) })
		if weak && f[at] != "false" && f[at] != "[]" && !isHarmless(f, at) {
			list = append(list, at+": "+f[at])
		}
	}
	return list
}

// isHarmless reports whether a setting only adds default capabilities back, or only reads the machine's time zone.
func isHarmless(f api.Fields, at string) bool {
	if api.Match("spec.containers.*.security.add", at) {
		return !slices.ContainsFunc(f.Strings(at), func(name string) bool { return !slices.Contains(defaultCapabilities, name) })
	}

	mount, ofMachine := strings.CutSuffix(at, ".machine")
	return ofMachine && f.Bool(mount+".readonly") && (f.String(at) == "/etc/localtime" || f.String(at) == "/etc/timezone")
}
