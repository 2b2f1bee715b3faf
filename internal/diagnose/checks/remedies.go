package checks

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// remedy says what to do about a line of a container's output. It must not repeat the line, which may contain a secret.
type remedy func(c Container, line string) finding.Remedy

const raiseOpenFiles = "Raise {}.ulimits.nofile with %s, unless the program leaks files or connections."

func advise(text string) remedy {
	return func(Container, string) finding.Remedy { return finding.Remedy{Text: text} }
}

// editing returns a remedy that recommends an edit, with a text for [Container.edit].
func editing(text string) remedy {
	return func(c Container, _ string) finding.Remedy { return c.edit(text) }
}

var loopback = regexp.MustCompile(`localhost|127\.0\.0\.1|\[::1\]`)

// readOnlyDatabase is also SQLite's error for a file whose owner or mode forbids writing.
const readOnlyDatabase = "readonly database"

func makeWritable(c Container, line string) finding.Remedy {
	file := finding.FileIn(line)
	m, mounted := c.Setup.MountOf(file)
	switch {
	case mounted && m.Type == pod.MountValues:
		return c.edit("Configs and secrets are read-only. Let the program write elsewhere, or change " + m.Field + " with %s.")
	case mounted && m.ReadOnly:
		return c.edit("Remove " + m.Field + ".readonly with %s, or let the program write elsewhere.")
	case !mounted && file != "" && c.Setup.ReadOnlyRoot:
		return c.edit("Mount a tmpfs or a volume where the program writes, or remove {}.security.readonly, with %s.")
	}

	var fields []string
	if c.Setup.ReadOnlyRoot {
		fields = append(fields, c.field("security.readonly"))
	}
	ofDatabase := strings.Contains(line, readOnlyDatabase)
	for _, m := range c.Setup.Mounts {
		if isValues := m.Type == pod.MountValues; (m.ReadOnly && !isValues) || (isValues && !ofDatabase) {
			fields = append(fields, m.Field)
		}
	}
	if ofDatabase && len(fields) == 0 {
		return grantAccess(c, line)
	}
	if mounted || len(fields) == 0 {
		return finding.Advise("The spec does not make it read-only. Look for errors of the disk with `dmesg` on the pod's machine.")
	}
	return c.edit("Files are read-only because of " + strings.Join(fields, " and ") + ". Change that with %s, or let it write elsewhere.")
}

func makeSpace(c Container, line string) finding.Remedy {
	file := finding.FileIn(line)
	m, mounted := c.Setup.MountOf(file)
	tmpfs := slices.IndexFunc(c.Setup.Mounts, func(m pod.Mount) bool { return m.Type == pod.MountTmpfs })
	switch {
	case mounted && m.Type == pod.MountTmpfs:
		return growTmpfs(c, m)
	case mounted && m.Type == pod.MountVolume:
		return c.edit("Delete some data, or raise the size of the volume of " + m.Field + " with %s.")
	case mounted && m.Type == pod.MountMachine:
		return finding.Advise("The file system of %q on the pod's machine is out of space or of inodes; `df` and `df -i` there show which. "+
			"Delete some files, or enlarge it.", m.Source)
	case !mounted && (strings.HasPrefix(file, sharedMemory+"/") || strings.Contains(line, "shared memory")):
		return growTmpfs(c, pod.Mount{})
	case file == "" && len(c.Mounts) == 1:
		return c.edit("If " + c.Mounts[0].Volume.String() + " is full, delete some data, or raise its size with %s. " +
			"`peer doctor` checks the disks of machines.")
	case file == "" && len(c.Mounts) == 0 && tmpfs >= 0:
		return c.edit("If it writes to its tmpfs, raise " + c.Setup.Mounts[tmpfs].Field + ".tmpfs with %s. " +
			"`peer doctor` checks the disks of machines.")
	}
	return finding.Run("Free some space, or enlarge the volume or tmpfs that is full. %s checks the disks of machines.", "peer doctor")
}

// socketCall matches the calls that fail with "permission denied" if an Allow or a firewall prohibits a packet.
var socketCall = regexp.MustCompile(`\b(?:connect|sendto|sendmsg|recvfrom|dial (?:tcp|udp)|nslookup)\b`)

func grantAccess(c Container, line string) finding.Remedy {
	if finding.FileIn(line) == "" && socketCall.MatchString(line) {
		return finding.Advise("An Allow or a firewall prohibits these packets. Permit them, or correct the address.")
	}
	return c.edit("Correct the owner and the mode of the file, or change {}.user with %s.")
}

func checkCredentials(c Container, _ string) finding.Remedy {
	const check = "Check that client and server have the same credentials, and that these have the needed rights."
	if file, oddity := secretWithBreak(c); file != "" {
		return finding.Advise("The secret in %q %s. Unless the program strips that, set the value again without it. %s", file, oddity, check)
	}

	for _, name := range c.variables() {
		if v := c.Setup.Env[name]; len(v.Sources) > 0 && (pod.IsSecretName(name) || strings.Contains(v.Text, ":@")) { // as in a URL
			return finding.Advise("%s Its variable %s has %s.", check, name, v.Sources[0])
		}
	}
	return finding.Advise(check)
}

// secretWithBreak returns the path of a mounted secret that is one line with a break at its end, and describes that break.
// Most programs strip it, so it matters only after a refused login.
func secretWithBreak(c Container) (file, oddity string) {
	for _, m := range c.Setup.Mounts {
		if !m.Secret || m.Type != pod.MountValues || c.OpenedFiles == nil {
			continue
		}

		files := c.OpenedFiles(m)
		for _, name := range slices.Sorted(maps.Keys(files)) {
			if paths, oddity := pathsIn(m, []string{name}), strayBreak(files[name]); len(paths) > 0 && oddity != "" {
				return paths[0], oddity
			}
		}
	}
	return "", ""
}

// findLocalAddress is the remedy for EADDRNOTAVAIL, whose meaning depends on the call.
func findLocalAddress(c Container, line string) finding.Remedy {
	const (
		reuse  = "it has probably used up its local ports. Make the program reuse its connections, as with a pool or keep-alive."
		listen = "The pod lacks the address that the program binds to. Let it listen on all addresses, %s."
	)
	switch lower := strings.ToLower(line); {
	case strings.Contains(lower, "bind") || strings.Contains(lower, "listen"):
		return correcting(listen)(c, line)
	case !strings.Contains(lower, "connect"):
		return finding.Advise("If it fails to listen, the pod lacks that address. If it fails to connect, " + reuse)
	case loopback.MatchString(line) && !c.Setup.HostNetwork:
		return finding.Advise("In a pod, localhost is the pod itself. If the server runs there, " + reuse)
	}
	return finding.Advise("If the pod has an address of the server's IP version, " + reuse)
}

func resolveName(c Container, line string) finding.Remedy {
	if c.Setup.HostNetwork {
		return correcting("In its machine's network, a pod finds no names of the cluster. If it needs one, remove network from spec.host. "+
			"Otherwise correct the name %s.")(c, line)
	}

	r := correcting("Correct the name %s. A name of another namespace is NAME.NAMESPACE.")(c, line)
	if own := c.Setup.Nameservers; len(own) > 0 {
		r.Text = fmt.Sprintf("Check that the servers in spec.network.nameservers (%s) answer. If they do, %s",
			strings.Join(own, ", "), strings.ToLower(r.Text[:1])+r.Text[1:])
	}
	return r
}

var (
	// notAServer matches the variables that have localhost for another purpose, and withPort a line that names its server.
	notAServer = regexp.MustCompile(`(?i)proxy|allowed|bind|listen|origin|public`)
	withPort   = regexp.MustCompile(`[\]a-z]:\d{2,5}\b|\d\.\d+:\d{2,5}\b|\bport \d`)
)

func reachServer(c Container, line string) finding.Remedy {
	const itself = "In a pod, localhost is the pod itself. If the server is another pod, put its name "
	if c.Setup.HostNetwork {
		return correcting("Check that the server is ready, and its address and port %s.")(c, line)
	}
	if name := c.extraHostIn(line); slices.Contains(c.Setup.ExtraHosts[name], "machine") {
		return finding.Advise("The name %s leads to the pod's machine. Check there with `ss -ltn` that the server runs, and listens on "+
			"all addresses. Pods can't reach one that listens only on loopback.", name)
	}
	if loopback.MatchString(line) {
		return correcting(itself+"%s.")(c, line)
	}

	for _, name := range c.variables() {
		if loopback.MatchString(c.Setup.Env[name].Text) && !notAServer.MatchString(name) && !withPort.MatchString(line) {
			return c.edit("The variable " + name + " names localhost. " + itself + "there with %s.")
		}
	}
	return correcting("Check that the server is ready, and its address and port %s.")(c, line)
}

func freePort(c Container, _ string) finding.Remedy {
	switch {
	case c.Setup.HostNetwork:
		return c.edit("A program of the machine has that port. Stop it, or choose another port with %s.")
	case len(c.Setup.Others) > 0:
		return c.edit("It shares its ports with " + finding.List(c.Setup.Others) + " in the same pod. Give each container its own with %s.")
	}
	return finding.Advise("Two of its own programs or settings use that port. Give each another one.")
}

// readLogs is the remedy for a line without a symptom.
func readLogs(c Container) finding.Remedy {
	return finding.Run("Read its output with %s.", fmt.Sprintf("peer logs %s -c %s", c.Pod, c.Name))
}
