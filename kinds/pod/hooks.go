package pod

import (
	"cmp"
	"encoding/json"
	"iter"
	"path"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/kinds/host"
)

const (
	groupPostStart = "spec.containers.*.postStart"
	groupPreStop   = "spec.containers.*.preStop"

	postStartTimeout = time.Minute
	// maxHooks limits the hooks of one container and moment, in bytes of JSON. They must fit into a label of containerd.
	maxHooks = 4000
)

var hookFields = slices.Concat(fieldsOfHook(groupPostStart+".*", "1m"), fieldsOfHook(groupPreStop+".*", "5m"))

func fieldsOfHook(at, timeout string) []api.Field {
	return []api.Field{
		{Path: at + ".command", Type: api.TypeStrings, Required: true,
			Doc: "The program and its arguments. No shell reads them. They may have references, like the container's env."},
		{Path: at + ".user", Type: api.TypeString,
			Doc: "The user that runs the command, as USER or USER:GROUP. By default, the container's."},
		{Path: at + ".workdir", Type: api.TypeString,
			Doc: "The working directory of the command. By default, the container's."},
		{Path: at + ".env.*", Type: api.TypeString,
			Doc: "The value of one variable. It may have references, like one of the container."},
		{Path: at + ".timeout", Type: api.TypeDuration, Computed: timeout,
			Doc: "How long the command may run. It is then killed with all that it has started, and has failed."},
	}
}

var hookGroups = slices.Concat(
	groupsOfHooks(groupPostStart, "Commands that run in the container after each start, also after a sleep, in the order of their "+
		"names. The pod is not ready, and its probes don't begin, until they have ended. If one fails, the container is stopped, and "+
		"counts as crashed. Once they have succeeded, a failure at a later start of that pod, also on another machine, is "+
		"only the warning HookFailed. All run again if an edit or a restart of the peer interrupts one. A change restarts the container."),
	groupsOfHooks(groupPreStop, "Commands that run in the container before its stop signal, also before a sleep, in the order of "+
		"their names. The whole stop.grace follows. At a shutdown they leave the program its grace, or half of the remaining time if "+
		"that is less. They end with the pod's lease. If one fails, the signal follows at once, with the warning HookFailed. They "+
		"don't run if the container exits by itself or is killed. All run again, in the rest of their time, if an edit or a restart "+
		"of the peer interrupts one. A change restarts the container only if it concerns a reference."),
)

func groupsOfHooks(at, doc string) []api.Group {
	return []api.Group{
		{Path: at, Doc: doc},
		{Path: at + ".*", Key: api.KeyName, Doc: "One hook. Its output goes to the container's log, except with runsc and kata."},
		{Path: at + ".*.env", Doc: "Variables beside those of the container, by name."},
		{Path: at + ".*.env.*", Key: api.KeyEnv},
	}
}

// hookView is one hook of either moment in a spec.
type hookView interface {
	Command() []string
	User() string
	Workdir() string
	Env() fields.Map[string]
	Timeout() time.Duration
}

// hooksOf returns the hooks of a container for the runtime, in their order.
func hooksOf(c containerView) (postStart, preStop []host.Hook) {
	return convertHooks(c.PostStart().All(), postStartTimeout), convertHooks(c.PreStop().All(), grace.PreStopTimeout)
}

func convertHooks[V hookView](all iter.Seq2[string, V], timeout time.Duration) (list []host.Hook) {
	for name, h := range all {
		hook := host.Hook{Name: name, Command: h.Command(), User: h.User(), WorkDir: h.Workdir(), Timeout: cmp.Or(h.Timeout(), timeout)}
		for variable, value := range h.Env().All() {
			hook.Env = append(hook.Env, variable+"="+value)
		}
		list = append(list, hook)
	}
	return list
}

// hookRules checks the hooks of a container.
func hookRules(f api.Fields, container string, add api.Report) {
	at := containerPath(container)
	postStart, preStop := hooksOf(containersOf(f).Get(container))
	momentRules(f, at+".postStart", postStart, add)
	momentRules(f, at+".preStop", preStop, add)
}

// momentRules checks the hooks below a path.
func momentRules(f api.Fields, group string, hooks []host.Hook, add api.Report) {
	if text, _ := json.Marshal(hooks); len(text) > maxHooks { // strings and numbers marshal
		add(group, "the hooks have %d bytes, and may have %d; mount a script from a config instead", len(text), maxHooks)
	}

	for _, h := range hooks {
		at := api.Child(group, h.Name)
		if f.Has(at+".command") && len(h.Command) == 0 {
			add(at+".command", "the list is empty; write the command and its arguments")
		}
		processRules(f, at, add)
		add.DurationRange(f, at+".timeout", time.Second, maxGrace)
	}
}

// processRules checks the user and the working directory of a container or a hook.
func processRules(f api.Fields, at string, add api.Report) {
	if s := f.String(at + ".workdir"); f.Has(at+".workdir") && !path.IsAbs(s) {
		add(at+".workdir", "%q is not an absolute path", s)
	}
	if s := f.String(at + ".user"); f.Has(at+".user") && !userPattern().MatchString(s) {
		add(at+".user", "%q is not a user; write USER or USER:GROUP, by name or number", s)
	}
}
