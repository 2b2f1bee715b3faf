package compose

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
)

// app is the path of a service's container.
const app = "spec.containers.app."

// service converts one service. It moves settings from in to out.
type service struct {
	*conversion
	place
	in  types.ServiceConfig
	out api.Fields
	job bool
	// guest is true if it runs in the pod of another service. out then holds fields for [conversion.joinGuests].
	guest bool
	// routed lists the ports to which sites lead.
	routed []int
}

func (s *service) convert() {
	s.job = s.isJob(s.in)
	s.guest = s.hostOf(s.in).Name != s.in.Name
	if s.guest {
		s.out = api.Fields{}
		s.guests[s.in.Name] = s.out
	} else {
		s.out = s.object(s.workload(s.in), s.path)
	}
	s.in.Deploy = cmp.Or(s.in.Deploy, &types.DeployConfig{})
	convertUpdate(s)
	noteUpdaters(s)
	convertSchedule(s)
	s.program()
	s.hooks()
	s.environment()
	s.isolation()
	s.devices()
	s.networkMode()
	s.resources()
	s.logging()
	s.health()
	s.restarts()
	s.dependencies()
	s.replicas()
	convertDataExtensions(s)
	s.placement()
	s.mounts()
	convertOnLoss(s)
	s.network()
	// These are for the loader, and for commands of Compose that run on a developer's computer.
	s.in.Profiles, s.in.LabelFiles, s.in.Develop, s.in.Attach = nil, nil, nil, nil
	s.rest("", s.in)
}

// set sets a field, unless the value is the zero value of its type.
func (s *service) set(path, value string) {
	if !slices.Contains([]string{`""`, "[]", "false", "0", api.Bytes(0), api.CPU(0)}, value) {
		s.out[path] = value
	}
}

// isJob reports whether a service is meant to end.
func (p *conversion) isJob(s types.ServiceConfig) bool {
	return isScheduled(s) || p.awaited(s, types.ServiceConditionCompletedSuccessfully) ||
		(s.Deploy != nil && s.Deploy.Mode == "replicated-job") ||
		(s.Restart == types.RestartPolicyNo && !p.isServer(s) && p.hostOf(s).Name == s.Name)
}

func (p *conversion) isServer(s types.ServiceConfig) bool {
	return len(s.Ports)+len(s.Expose) > 0 || s.HealthCheck != nil || p.awaited(s, types.ServiceConditionStarted) || p.awaited(s, types.ServiceConditionHealthy)
}

// awaiting is a condition of a service that another one waits for.
type awaiting struct{ service, condition string }

func awaitingIn(services types.Services) map[awaiting]bool {
	all := map[awaiting]bool{}
	for _, s := range services {
		for name, on := range s.DependsOn {
			all[awaiting{name, on.Condition}] = true
		}
	}
	return all
}

func (p *conversion) awaited(s types.ServiceConfig, condition string) bool {
	return p.awaiting[awaiting{s.Name, condition}]
}

func (p *conversion) workload(s types.ServiceConfig) api.Key {
	s = p.hostOf(s)
	if p.isJob(s) {
		return p.key("Job", s.Name)
	}
	return p.key("Deployment", s.Name)
}

func (s *service) program() {
	in := &s.in
	image := s.takeImage()
	s.build(image)
	s.set(app+"image", api.Str(image))
	s.set(app+"defaults", api.Str(pod.DefaultsDocker))
	in.Entrypoint, in.Command = s.sealWords("entrypoint", in.Entrypoint), s.sealWords("command", in.Command)
	if in.Entrypoint != nil && strings.Join(in.Entrypoint, "") == "" { // it removes the image's
		in.Entrypoint = take(&in.Command)
		s.set(app+"skipEntrypoint", api.Bool(len(in.Entrypoint) == 0))
	}
	s.set(app+"command", api.List(take(&in.Entrypoint)...))
	s.set(app+"args", api.List(take(&in.Command)...))
	s.set(app+"workdir", api.Str(take(&in.WorkingDir)))
	s.set(app+"user", api.Str(strings.Trim(take(&in.User), ":")))
	s.set(app+"groups", api.List(take(&in.GroupAdd)...))
	accept(&in.Runtime, "io.containerd.runc.v2") // the default
	if runtime := in.Runtime; accept(&in.Runtime, "crun", "kata", "runc", "runsc", "youki") {
		s.set("spec.runtime", api.Str(runtime))
	}
	if accept(&in.PullPolicy, types.PullPolicyAlways) {
		s.set(app+"refresh", api.Time(time.Now()))
	}
	accept(&in.PullPolicy, types.PullPolicyMissing, types.PullPolicyIfNotPresent)
	s.set(app+"reaper", api.Bool(value(take(&in.Init))))
	if take(&in.StdinOpen) {
		s.set(app+"stdin", api.Str(host.StdinOpen))
	}
	if take(&in.Tty) {
		s.set(app+"stdin", api.Str(host.StdinTerminal))
	}
}

// exemptFromAppArmor reports whether the privileges in a service's fields, or its `pid`, spare it the AppArmor profile.
func exemptFromAppArmor(f api.Fields, pid string) bool {
	added := f.Strings(app + "security.add")
	mounts := slices.Contains(added, "SYS_ADMIN") || slices.Contains(added, "ALL")
	return mounts || f.Bool(app+"security.privileged") || pid == "host"
}

func (s *service) isolation() {
	in := &s.in
	s.set(app+"security.add", strings.ReplaceAll(strings.ToUpper(api.List(take(&in.CapAdd)...)), "CAP_", ""))
	s.set(app+"security.drop", strings.ReplaceAll(strings.ToUpper(api.List(take(&in.CapDrop)...)), "CAP_", ""))
	s.set(app+"security.privileged", api.Bool(take(&in.Privileged)))
	s.set(app+"security.readonly", api.Bool(take(&in.ReadOnly)))
	for _, option := range take(&in.SecurityOpt) {
		switch strings.Replace(option, "=", ":", 1) {
		case "no-new-privileges", "no-new-privileges:true", "label:disable", "apparmor:docker-default", "seccomp:builtin": // the defaults
		case "no-new-privileges:false":
			s.set(app+"security.setuid", "true")
		case "seccomp:unconfined":
			s.set(app+"security.anySyscall", "true")
		case "apparmor:unconfined":
			if !exemptFromAppArmor(s.out, in.Pid) {
				s.omit("security_opt", "%s has no counterpart; only `privileged`, SYS_ADMIN and `pid: host` turn AppArmor off", option)
			}
		case "systempaths:unconfined", "writable-cgroups:true":
			s.omit("security_opt", "%s has no counterpart", option)
		default:
			s.refuse("security_opt", "%s has no counterpart; %s", option, withoutIsolation)
		}
	}
	accept(&in.Ipc, "private", "shareable") // the service that shares it gets the report
	if accept(&in.Ipc, "none") {
		s.tmpfs("/dev/shm", 0, "ro")
	}
	accept(&in.Cgroup, "private")
	accept(&in.UserNSMode, "host")
	accept(&in.Isolation, "default")
	var shared []string
	if accept(&in.NetworkMode, "host") {
		shared = append(shared, "network")
		in.Ports, in.Expose = nil, nil // Compose ignores them, too
		s.out[pod.FieldMachineNames] = "true"
	}
	if accept(&in.Pid, "host") {
		shared = append(shared, "pid")
	}
	s.set("spec.host", api.List(shared...))
	for name, value := range take(&in.Sysctls) {
		if strings.HasSuffix(name, ".disable_ipv6") && value != "0" {
			s.refuse("sysctls."+name, "pods reach each other over IPv6; %s", withoutIsolation)
			continue
		}
		s.set(api.Child("spec.sysctls", name), api.Str(value))
	}
	for name, l := range take(&in.Ulimits) {
		s.set(api.Child(app+"ulimits", name), api.Str(fmt.Sprintf("%d:%d", cmp.Or(l.Single, l.Soft), cmp.Or(l.Single, l.Hard))))
	}
}

func (s *service) resources() {
	in, all := &s.in, s.in.Deploy.Resources
	limits, reserved := cmp.Or(all.Limits, &types.Resource{}), cmp.Or(all.Reservations, &types.Resource{})
	cpu, memory := cmp.Or(float32(take(&limits.NanoCPUs)), take(&in.CPUS)), cmp.Or(take(&limits.MemoryBytes), take(&in.MemLimit))
	if cpu == 0 && in.CPUQuota > 0 {
		cpu = float32(take(&in.CPUQuota)) / float32(cmp.Or(take(&in.CPUPeriod), 100_000))
	}
	s.set(app+"resources.cpu", api.CPU(thousandths(cpu)))
	s.set(app+"resources.memory", api.Bytes(int64(memory)))
	processes := cmp.Or(take(&limits.Pids), take(&in.PidsLimit))
	if processes < 0 {
		processes = 4 << 20 // the kernel's highest limit
	}
	s.set(app+"resources.processes", api.Int(processes))
	if disk := new(types.UnitBytes); disk.DecodeMapstructure(in.StorageOpt["size"]) == nil {
		s.set(app+"resources.disk", api.Bytes(int64(*disk)))
		delete(in.StorageOpt, "size")
	}
	accept(&in.MemSwapLimit, memory)

	// A reservation without a limit is left out. Docker starts such a service on a full machine, too.
	const leastCPU, leastMemory = 10, 4 << 20
	reserve := func(name string, wanted, least, limit int64, format func(int64) string) {
		if wanted > 0 && max(wanted, least) < limit {
			s.set(app+"resources.reserve."+name, format(max(wanted, least)))
		}
	}
	if cpu > 0 {
		reserve("cpu", thousandths(float32(take(&reserved.NanoCPUs))), leastCPU, thousandths(cpu), api.CPU)
	}
	if memory > 0 {
		reserve("memory", int64(cmp.Or(take(&reserved.MemoryBytes), take(&in.MemReservation))), leastMemory, int64(memory), api.Bytes)
	}
}

func thousandths(cores float32) int64 { return int64(math.Round(float64(cores) * 1000)) }

func (s *service) logging() {
	l := s.in.Logging
	if l != nil && accept(&l.Driver, "none") {
		s.set(app+"resources.logs", api.Bytes(pod.MinLogs))
		s.omit("logging.driver", "the last %s of the output are kept", api.FormatBytes(pod.MinLogs))
	}
	var size types.UnitBytes
	if l == nil || !accept(&l.Driver, "", "json-file", "local") || size.DecodeMapstructure(l.Options["max-size"]) != nil {
		return
	}
	files, _ := strconv.ParseInt(l.Options["max-file"], 10, 64)
	s.set(app+"resources.logs", api.Bytes(max(int64(size)*max(files, 1), pod.MinLogs)))
	delete(l.Options, "max-size")
	delete(l.Options, "max-file")
}

// value returns a setting, or the zero value if it is not set.
func value[T any](setting *T) T { return *cmp.Or(setting, new(T)) }

func (s *service) health() {
	const at = app + "probes.readiness."
	h := take(&s.in.HealthCheck)
	if h == nil && !s.job {
		s.set(at+"fromImage", api.Str(pod.ImageCheck))
	}
	if h == nil || h.Disable || len(h.Test) > 0 && h.Test[0] == "NONE" {
		return
	}
	p := pod.Probe{Image: pod.ImageCheck}.With(host.Healthcheck{
		Test: s.sealWords("healthcheck", h.Test), Retries: int64(value(h.Retries)),
		Interval: time.Duration(value(h.Interval)), Timeout: time.Duration(value(h.Timeout)), StartPeriod: time.Duration(value(h.StartPeriod)),
	})
	s.set(at+"exec", api.List(p.Exec...))
	if len(p.Exec) == 0 {
		s.set(at+"fromImage", api.Str(pod.ImageCommand))
	}
	s.set(at+"period", api.Duration(p.Period)) // the first probes follow sooner anyway, which start_interval asks for
	s.set(at+"timeout", api.Duration(p.Timeout))
	s.set(at+"failures", api.Int(p.Failures))
	if p.StartPeriod > 0 {
		s.set(at+"startPeriod", api.Duration(p.StartPeriod))
	}

	var inherited []string
	for name, unset := range map[string]bool{
		"period": value(h.Interval) == 0, "timeout": value(h.Timeout) == 0, "failures": value(h.Retries) == 0, "startPeriod": p.StartPeriod == 0,
	} {
		if unset {
			inherited = append(inherited, name)
		}
	}
	s.set(at+"inherit", api.List(unique(inherited)...))
}

func (s *service) restarts() {
	in := &s.in
	policy, times, _ := strings.Cut(take(&in.Restart), ":")
	retries, _ := strconv.Atoi(times)
	if p := in.Deploy.RestartPolicy; p != nil {
		policy = cmp.Or(take(&p.Condition), policy)
		if policy == types.RestartPolicyOnFailure && !s.job { // a job that changes would run again
			retries = cmp.Or(int(value(take(&p.MaxAttempts))), retries)
		}
	}
	switch never := policy == types.RestartPolicyNo || policy == "none"; {
	case s.job && policy != "" && !never:
		const most = 10
		s.set("spec.retries", api.Int(min(cmp.Or(retries, most), most)))
	case s.job:
	case never:
		s.set("spec.restart", api.Str(host.RestartNever))
	case policy == types.RestartPolicyOnFailure || policy == "" && !s.isServer(s.source.Services[in.Name]):
		s.set("spec.restart", api.Str(host.RestartOnFailure))
		if retries > 0 {
			s.set("spec.maxRestarts", api.Int(min(retries, math.MaxInt32)))
		} else if times != "" && times != "0" {
			s.omit("restart", "%s is not a number of restarts, so they have no limit", times)
		}
	}
	if signal := strings.ToUpper(take(&in.StopSignal)); signal != "" {
		s.set("spec.stop.signal", api.Str("SIG"+strings.TrimPrefix(signal, "SIG")))
	}
	if grace := take(&in.StopGracePeriod); grace != nil {
		s.out["spec.stop.grace"] = api.Duration(time.Duration(*grace))
	}
}

func (s *service) dependencies() {
	var keys, ready []string
	for name, on := range take(&s.in.DependsOn) {
		other, ok := s.source.Services[name]
		if !ok {
			continue // it is optional, and its profile is off
		}
		if s.workload(other) == s.workload(s.in) {
			continue // see networkMode
		}
		if isScheduled(other) {
			s.refuse("depends_on."+name, "%s runs only at the times of its %s; remove one of the two settings", name, scheduleExtension)
		}
		keys = append(keys, s.workload(other).String())
		if on.Condition != types.ServiceConditionStarted {
			ready = append(ready, s.workload(other).String())
		}
		linked := slices.ContainsFunc(s.in.Links, func(l string) bool { return strings.HasPrefix(l+":", name+":") })
		if on.Restart && !linked { // the loader sets it for links
			s.omit("depends_on."+name+".restart", "the service keeps running when %s restarts", name)
		}
	}
	s.set("spec.dependsOn", api.List(unique(keys)...))
	awaitReady(s.out, ready)
}

func (s *service) replicas() {
	d, n := s.in.Deploy, s.in.GetScale()
	s.in.Scale, d.Replicas = nil, nil
	accept(&d.Mode, "replicated", "replicated-job")
	accept(&d.EndpointMode, "dnsrr")
	switch {
	case s.job:
		s.out["spec.completions"], s.out["spec.parallel"] = api.Int(n), api.Int(n)
		return
	case accept(&d.Mode, "global"):
		s.out["spec.perMachine"] = "true"
		return
	case n != 1:
		s.out["spec.replicas"] = api.Int(n)
	case !s.out.Has(pod.FieldMachineNames): // programs expect to reach themselves by the service's name, ready or not
		s.set("spec.hostname", api.Str(s.in.Name))
	}
	update, atOnce := cmp.Or(d.UpdateConfig, &types.UpdateConfig{}), 1
	if p := take(&update.Parallelism); p != nil {
		atOnce = cmp.Or(int(*p), n, 1)
	}
	accept(&update.FailureAction, "rollback")
	if take(&update.Order) == "start-first" {
		s.out["spec.surge"] = api.Int(atOnce)
	} else {
		s.out["spec.surge"], s.out["spec.unavailable"] = "0", api.Int(atOnce)
	}
}
