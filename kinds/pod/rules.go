package pod

import (
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
)

// Limits of the kernel, and limits that catch mistakes.
const (
	// minCPU is the lowest quota of the kernel: 1 ms in a period of 100 ms.
	minCPU = 10
	// minMemory is too little for any process. A smaller number most likely lacks its unit.
	minMemory = 4 << 20
	// maxProcesses is the kernel's highest limit.
	maxProcesses = 4 << 20
	minDisk      = 1 << 20
	// MinLogs is the lowest value of resources.logs.
	MinLogs   = 256 << 10
	minGrace  = time.Second
	minPeriod = 100 * time.Millisecond // shorter periods would load the machine
	maxGrace  = 24 * time.Hour
)

// CheckSpec reports problems that the table of pods can't express. It also checks templates.
func CheckSpec(f api.Fields, add api.Report) {
	containers := f.Keys("spec.containers")
	if len(containers) == 0 {
		add("spec.containers", "a pod needs at least one container")
	}
	for _, name := range containers {
		containerRules(f, api.Child("spec.containers", name), add)
		hookRules(f, name, add)
		useRules(f, name, add)
	}
	for _, name := range f.Keys("spec.volumes") {
		volume.Check(f, api.Child("spec.volumes", name), add)
	}
	if f.String("spec.onLoss") == LossReplace && HasVolumes(f) {
		add("spec.onLoss", "a pod with volumes can't be replaced, since it would lack their data; write wait or failover")
	}
	portRules(f, containers, add)
	networkRules(f, add)
	hostRules(f, add)
	accessRules(f, add)
	sleepRules(f, add)
	roleRules(f, containers, add)
	add.IntRange(f, fieldMaxRestarts, 1, math.MaxInt32)
	if f.Has(fieldMaxRestarts) && f.String("spec.restart") != host.RestartOnFailure {
		add(fieldMaxRestarts, "only restarts after failures have a limit; add restart: on-failure")
	}
	if s := f.String("spec.stop.signal"); s != "" && !signals[s] {
		add("spec.stop.signal", "%q is not a signal; write its name, as in SIGTERM or SIGINT", s)
	}
	for _, path := range []string{"spec.dependsOn", "spec.bindsTo"} {
		for _, key := range f.Strings(path) {
			if !strings.Contains(key, "/") {
				add(path, "%q is not an object; write KIND/NAME, as in pod/db", key)
			}
		}
	}
	for _, key := range f.Strings(whenStarted) {
		if !slices.Contains(f.Strings(dependsOn), key) {
			add(whenStarted, "%q is not in dependsOn; add it there, too", key)
		}
	}
	add.DurationRange(f, "spec.stop.grace", 0, maxGrace)
	add.DurationRange(f, "spec.grace", minGrace, maxGrace)
	if n := f.Int("lifecycle.restart"); n < 0 {
		add("lifecycle.restart", "%d is negative; the counter only grows", n)
	}
}

func containerRules(f api.Fields, at string, add api.Report) {
	if s := f.String(at + ".image"); f.Has(at + ".image") {
		if err := checkImage(s); err != nil {
			add(at+".image", "%v", err)
		}
	}
	if f.Has(at+".command") && len(f.Strings(at+".command")) == 0 {
		add(at+".command", "the list is empty; leave it out to run the image's own entrypoint")
	}
	processRules(f, at, add)
	if err := api.CheckName(f.String(at + ".imagePort")); f.Has(at+".imagePort") && err != nil {
		add(at+".imagePort", "%v", err)
	}
	for _, name := range f.Keys(at + ".probes") {
		probeRules(f, api.Child(at+".probes", name), add)
		if name != ProbeReadiness && f.String("spec.restart") == host.RestartNever {
			add(api.Child(at+".probes", name), "a failed %s probe restarts the container, but spec.restart is never", name)
		}
	}
	CheckResources(f, at+".resources", add)
	reservationRules(f, at+".resources", add)
	isolationRules(f, at, add)
	mountRules(f, at+".mounts", add)
}

// probeRules checks a probe, which must use exactly one method.
func probeRules(f api.Fields, at string, add api.Report) {
	var ways []string
	for _, way := range []string{"http", "tcp", "grpc", "exec", "fromImage"} {
		if f.Has(at + "." + way) {
			ways = append(ways, way)
		}
	}
	if len(ways) != 1 {
		add(at, "a probe has exactly one of http, tcp, grpc, exec and fromImage, not %d", len(ways))
	}
	if _, _, err := ParseHTTPProbe(f.String(at + ".http")); f.Has(at+".http") && err != nil {
		add(at+".http", "%v", err)
	}
	if f.Has(at+".exec") && len(f.Strings(at+".exec")) == 0 {
		add(at+".exec", "the list is empty; write the command and its arguments")
	}
	add.DurationRange(f, at+".period", minPeriod, maxGrace)
	add.DurationRange(f, at+".timeout", minPeriod, maxGrace)
	add.DurationRange(f, at+".startPeriod", 0, maxGrace)
	for _, name := range f.Strings(at + ".inherit") {
		if !slices.Contains(inheritable, name) {
			add(at+".inherit", "%q is not one of %s", name, strings.Join(inheritable, ", "))
		}
	}
	for _, count := range []string{".failures", ".successes"} {
		if n := f.Int(at + count); f.Has(at+count) && n < 1 {
			add(at+count, "%d is too small; the minimum is 1", n)
		}
	}
}

// ParseHTTPProbe parses the port and the path of an HTTP probe, such as ":8080/ready".
func ParseHTTPProbe(s string) (port uint16, path string, err error) {
	number, path, _ := strings.Cut(strings.TrimPrefix(s, ":"), "/")
	n, err := strconv.ParseUint(number, 10, 16)
	if err != nil || n == 0 || !strings.HasPrefix(s, ":") {
		return 0, "", fmt.Errorf("%q is not a port and a path; write them as in :8080/ready", s)
	}
	return uint16(n), "/" + path, nil
}

// CheckResources reports the invalid limits of a container, which are below a path.
func CheckResources(f api.Fields, at string, add api.Report) {
	add.IntRange(f, at+".processes", 1, maxProcesses)
	if f.Has(at+".disk") && f.Bytes(at+".disk") < minDisk {
		add(at+".disk", "the minimum is %s", api.FormatBytes(minDisk))
	}
	if f.Has(at+".logs") && f.Bytes(at+".logs") < MinLogs {
		add(at+".logs", "the minimum is %s", api.FormatBytes(MinLogs))
	}
	if n := f.CPU(at + ".cpu"); f.Has(at+".cpu") && n < minCPU {
		add(at+".cpu", "%s is too little; the minimum is %s", api.FormatCPU(n), api.FormatCPU(minCPU))
	}
	if n := f.Bytes(at + ".memory"); f.Has(at+".memory") && n < minMemory {
		guess := ""
		if n<<20 >= minMemory && n < 64<<10 { // the unit may have been forgotten
			guess = fmt.Sprintf(". Did you mean %dMi?", n)
		}
		add(at+".memory", "%d bytes are too little for any program; the minimum is %s%s", n, api.FormatBytes(minMemory), guess)
	}
}

// mountRules checks that each mount has one source, and that no two mounts have the same
// path.
func mountRules(f api.Fields, at string, add api.Report) {
	volumes := f.Keys("spec.volumes")
	taken := map[string]string{}
	for _, name := range f.Keys(at) {
		mount := api.Child(at, name)
		sources := []string{"volume", "machine", "share", "config", "secret", "tmpfs"}
		sources = slices.DeleteFunc(sources, func(s string) bool { return !f.Has(mount + "." + s) })
		switch err := api.CheckName(f.String(mount + ".volume")); {
		case f.Has(mount+".volume") && strings.Contains(f.String(mount+".file"), "/"):
			add(mount+".file", "a single file of a volume can't be in a subdirectory")
		case len(sources) > 1 && (len(sources) > 2 || sources[0] != "volume" || sourceOf(f, mount) == ""):
			add(mount, "a mount has either a %s or a %s", sources[0], sources[1])
		case f.Has(mount+".volume") && err != nil:
			add(mount+".volume", "%v", err)
		case f.Has(mount+".machine") && !path.IsAbs(f.String(mount+".machine")):
			add(mount+".machine", "%q is not an absolute path", f.String(mount+".machine"))
		case len(sources) == 0 && !slices.Contains(volumes, name):
			add(mount, "the pod has no volume %q; a volume in spec.volumes needs at least one field, as in %[1]s: {type: directory}%s",
				name, api.DidYouMean(name, volumes))
		}
		attributeRules(f, mount, add)
		subpathRules(f, mount, add)
		shareRules(f, mount, add)
		where := f.String(mount + ".path")
		if where == "" && !f.Has(mount+".path") {
			continue
		}
		if !path.IsAbs(where) || path.Clean(where) != where || where == "/" {
			add(mount+".path", "a volume can't be mounted at %q; write an absolute path, as in /data", where)
		}
		if other, ok := taken[where]; ok {
			add(mount+".path", "the volume %s is already mounted at %s", other, where)
		}
		taken[where] = name
	}
}

// portRules checks that no two containers use the same port, since they share one address.
func portRules(f api.Fields, containers []string, add api.Report) {
	taken := map[int64]string{}
	for _, c := range containers {
		ports := api.Child("spec.containers", c) + ".ports"
		for _, name := range f.Keys(ports) {
			at := api.Child(ports, name)
			n := f.Int(at)
			if other, ok := taken[n]; ok {
				add(at, "%[2]s already uses port %[1]d; the containers of a pod share one address", n, other)
				continue
			}
			taken[n] = at
		}
	}
	hostPortRules(f, containers, "hostPorts", add)
	hostPortRules(f, containers, "loopbackPorts", add)
}

// hostPortRules checks that each host port leads to a port of its container, and that no two are
// equal.
func hostPortRules(f api.Fields, containers []string, group string, add api.Report) {
	taken := map[int64]string{}
	for _, c := range containers {
		ports := f.Keys(api.Child("spec.containers", c) + ".ports")
		host := api.Child("spec.containers", c) + "." + group
		for _, name := range f.Keys(host) {
			at := api.Child(host, name)
			if !slices.Contains(ports, name) {
				add(at, "the container has no port %q; add it to ports%s", name, api.DidYouMean(name, ports))
			}
			n := f.Int(at)
			if other, ok := taken[n]; ok {
				add(at, "%[2]s already uses host port %[1]d", n, other)
				continue
			}
			taken[n] = at
		}
	}
}

var (
	userPattern = lazy.Regexp(`^([a-z_][a-z0-9_-]*\$?|[0-9]+)(:([a-z_][a-z0-9_-]*\$?|[0-9]+))?$`)

	imageName   = lazy.Regexp(`^[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*(/[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*)*$`)
	imageHost   = lazy.Regexp(`^([A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?|\[[0-9a-fA-F:]+\])(:[0-9]+)?$`)
	imageTag    = lazy.Regexp(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}$`)
	imageDigest = lazy.Regexp(`^sha256:[0-9a-f]{64}$`)
)

// checkImage checks an image reference, HOST/NAME:TAG@DIGEST, by the rules of registries.
func checkImage(ref string) error {
	rest, digest, hasDigest := strings.Cut(ref, "@")
	if hasDigest && !imageDigest().MatchString(digest) {
		return fmt.Errorf("%q has a bad digest; write @sha256: and 64 hex digits", ref)
	}
	name, tag := rest, ""
	if i := strings.LastIndexByte(rest, ':'); i > strings.LastIndexByte(rest, '/') {
		if name, tag = rest[:i], rest[i+1:]; !imageTag().MatchString(tag) {
			return fmt.Errorf("%q has a bad tag; write up to 128 letters, digits, dots, - and _", ref)
		}
	}
	if host, repo, ok := strings.Cut(name, "/"); ok && imageHost().MatchString(host) && isHost(host) {
		name = repo
	}
	if !imageName().MatchString(name) {
		return fmt.Errorf("%q is not an image; write NAME:TAG in lower case, with the registry's host in front, as in localhost/hello:1", ref)
	}
	return nil
}

// isHost reports whether the first part of a name is a registry's host. By convention it is
// localhost, or has a dot, a port or capital letters.
func isHost(s string) bool {
	return s == "localhost" || strings.ContainsAny(s, ".:[") || strings.ToLower(s) != s
}

// signals are the Linux signals that are useful to send to a process.
var signals = map[string]bool{
	"SIGHUP": true, "SIGINT": true, "SIGQUIT": true, "SIGABRT": true, "SIGKILL": true,
	"SIGUSR1": true, "SIGUSR2": true, "SIGPIPE": true, "SIGALRM": true, "SIGTERM": true,
	"SIGCONT": true, "SIGTSTP": true, "SIGTTIN": true, "SIGTTOU": true, "SIGURG": true,
	"SIGWINCH": true, "SIGIO": true, "SIGPWR": true,
	"SIGRTMIN": true, "SIGRTMIN+3": true, "SIGRTMIN+4": true, "SIGRTMIN+5": true, "SIGRTMIN+6": true,
}
