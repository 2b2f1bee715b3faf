package compose

import (
	"cmp"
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

// convert runs the stages of a service, and then reports the settings that none has taken.
func (s *service) convert() {
	// Is it a job, a deployment, or a guest in the pod of another service?
	s.chooseWorkload()

	// When does it run, and with which image? An interval in pull_policy counts here, and any other policy with the program.
	convertUpdate(s)
	noteUpdaters(s)
	convertSchedule(s)

	// What runs in the container? The hooks get only the variables that the container lacks.
	s.program()
	s.hooks()
	s.environment()

	// What may it use? A variable may choose its GPUs.
	s.isolation()
	s.devices()
	s.networkMode()
	s.resources()
	s.logging()

	// When is it ready, and when does it start and stop?
	s.health()
	s.restarts()
	s.stopping()
	s.dependencies()

	// How many pods run, and where?
	s.replicas()
	convertDataExtensions(s)
	s.placement()

	// Which files does it see? They decide whether it can leave its machine, unless x-on-loss does.
	s.mounts()
	convertOnLoss(s)

	// How is it reached? That depends on its replicas and volumes.
	s.network()

	s.omitRest()
}

func (s *service) chooseWorkload() {
	s.job = s.isJob(s.in)
	s.guest = s.hostOf(s.in).Name != s.in.Name
	if s.guest {
		s.out = api.Fields{}
		s.guests[s.in.Name] = s.out
	} else {
		s.out = s.object(s.workload(s.in), s.path)
	}
	s.in.Deploy = cmp.Or(s.in.Deploy, &types.DeployConfig{})

	if s.in.Provider != nil {
		s.refuse("provider", "a plugin of Docker runs this service; leave it out with --without %s", s.in.Name)
	}
}

func (s *service) omitRest() {
	s.omitStrayExtensions()

	remaining := s.in
	remaining.Name, remaining.Profiles, remaining.LabelFiles, remaining.EnvFiles = "", nil, nil, nil // the loading has used them
	s.rest("", remaining)
}

// set sets a field, unless the value is an empty text, an empty list or false.
func (s *service) set(path, value string) {
	if !slices.Contains([]string{api.Str(""), api.List(), api.Bool(false)}, value) {
		s.out[path] = value
	}
}

// setAmount sets a field, unless the amount is 0. For Docker, that means the default.
func (s *service) setAmount(path string, amount int64, format func(int64) string) {
	if amount != 0 {
		s.out[path] = format(amount)
	}
}

// isJob reports whether a service is meant to end.
func (p *conversion) isJob(s types.ServiceConfig) bool {
	return isScheduled(s) || p.awaited(s, types.ServiceConditionCompletedSuccessfully) ||
		(s.Deploy != nil && s.Deploy.Mode == "replicated-job") ||
		(s.Restart == types.RestartPolicyNo && !p.isServer(s) && p.hostOf(s).Name == s.Name)
}

func (p *conversion) isServer(s types.ServiceConfig) bool {
	hasClients := len(s.Ports)+len(s.Expose) > 0 || s.Extensions[siteExtension] != nil
	return hasClients || s.HealthCheck != nil || p.awaited(s, types.ServiceConditionStarted) || p.awaited(s, types.ServiceConditionHealthy)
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

// original returns the service as the files have it, even if it is not selected.
func (s *service) original() types.ServiceConfig {
	if disabled, ok := s.source.DisabledServices[s.in.Name]; ok {
		return disabled
	}
	return s.source.Services[s.in.Name]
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
	image, architecture := s.takeImage(), s.takeArchitecture()
	s.build(image, architecture)
	s.set(fieldArchitecture, api.Str(architecture))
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
	s.set(app+"user", api.Str(userOf(take(&in.User))))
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

// userOf converts USER:GROUP, of which variables may leave a part empty. Docker then takes root, and the user's own group.
func userOf(text string) string {
	if strings.HasPrefix(text, ":") {
		text = "0" + text
	}
	return strings.TrimSuffix(text, ":")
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
	case !slices.Contains([]string{"", "no", "none", "always", "any", "unless-stopped", "on-failure"}, policy):
		s.refuse("restart", `%s is not a policy; write "no", always, unless-stopped or on-failure`, policy)
	case s.job && policy != "" && !never:
		const most = 10
		s.set("spec.retries", api.Int(min(cmp.Or(retries, most), most)))
		if retries > most {
			s.omit("restart", "a job is repeated at most %d times", most)
		}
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
}

// signalNames has the usual signals by their numbers in Linux, which may not be this computer's system.
var signalNames = map[string]string{
	"1": "HUP", "2": "INT", "3": "QUIT", "6": "ABRT", "9": "KILL", "10": "USR1", "12": "USR2", "14": "ALRM", "15": "TERM", "28": "WINCH",
}

func (s *service) stopping() {
	in := &s.in
	if signal := strings.ToUpper(take(&in.StopSignal)); signal != "" {
		s.set("spec.stop.signal", api.Str("SIG"+cmp.Or(signalNames[signal], strings.TrimPrefix(signal, "SIG"))))
	}
	if grace := take(&in.StopGracePeriod); grace != nil {
		s.out["spec.stop.grace"] = api.Duration(time.Duration(*grace))
	}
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
