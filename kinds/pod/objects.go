package pod

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/spec/stepview"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

// objects delays a pod's containers until the other objects that it requires are up. This is
// checked only at the start: running containers are not stopped if a required object goes down. A
// pod that is bound to another object also stops with it; see [Bound].
func objects() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopObjects,
		Steps: []lifecycle.Step{{
			Name:       "objects",
			If:         []string{dependsOn, bindsTo},
			RequiredBy: []string{"container"},
			Where:      lifecycle.OnExecutor,
			Reads:      []string{dependsOn, bindsTo, whenStarted, volume.DerivedRestore},
			Consults:   []string{ConsultsObjects},
			Outputs:    []string{"status.objects"},
			Timeout:    5 * time.Second,
			Decide:     required,
		}},
	}
}

// ConsultsObjects means, in a step's consults, the objects that its object requires.
const ConsultsObjects = "objects"

const (
	dependsOn    = "spec.dependsOn"
	bindsTo      = "spec.bindsTo"
	whenStarted  = "spec.whenStarted"
	objectsWaits = "status.objects.waits"
)

// Required returns the keys of the objects that an object requires, as written. They include those
// that it is bound to.
func Required(f api.Fields) []string {
	return append(slices.Clone(f.Strings(bindsTo)), f.Strings(dependsOn)...)
}

// Bound returns the keys of the objects that an object starts and stops with.
func Bound(f api.Fields) []string { return f.Strings(bindsTo) }

// Provides reports whether a required object is a pod itself, its parent, or a service that selects it.
func Provides(p, object *lifecycle.Object) bool {
	if object.Key.Kind != "Service" {
		return object.Key == p.Key || object.Key.String() == Owner(p)
	}
	return object.Key.Namespace == p.Key.Namespace && service.Match(object.Fields.Map("spec.select"), p.Fields.Map("spec.labels"))
}

// WaitsFor returns the key of the object that the step objects waits for, or "".
func WaitsFor(status api.Fields) string { return status.String(objectsWaits) }

// required decides whether all objects that the pod requires are up.
func required(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	if in.Fields.Has(volume.DerivedRestore) { // the step container has to run, and stop the pod
		return met, nil
	}

	others := stepview.Others(v)
	for _, key := range Required(in.Fields) {
		s := others.Standing(key)
		if s.Up || hasStarted(v, in.Fields, key) {
			continue
		}
		code, message := unmet(others, requirer(v, in.Key), key, s)
		return nil, &lifecycle.Error{Code: code, Message: message, Wait: true, Outputs: lifecycle.Outputs{objectsWaits: api.Str(key)}}
	}
	return met, nil
}

// hasStarted reports whether a required object runs, and that is enough.
func hasStarted(v lifecycle.View, f api.Fields, key string) bool {
	return slices.Contains(f.Strings(whenStarted), key) && stepview.Started(v, key)
}

// requirer returns the object whose requirements a pod has, and that others may wait for: its parent, or else the pod.
func requirer(v lifecycle.View, pod api.Key) string {
	if o, ok := v.Cluster().Object(pod); ok && o.Fields.Has(fieldParent) {
		return o.Fields.String(fieldParent)
	}
	return pod.String()
}

// met is the output while the requirements are met. It is cleared when the pod stops, so that each
// start checks them again.
var met = lifecycle.Outputs{"status.objects.met": "true"}

func unmet(others lifecycle.Others, self, key string, s lifecycle.Standing) (code, message string) {
	if !s.Exists {
		message = fmt.Sprintf("it requires %s, which does not exist", key)
		if near := others.Nearest(key, self); near != "" {
			message += "; the nearest that exists is " + near
		}
		return api.ObjectMissing, message
	}
	if cycle := cycleOf(others, self, []string{self, key}); cycle != nil {
		return api.RequirementCycle, strings.Join(cycle, " requires ") + ": each waits for the next, so none of them can start"
	}
	if s.Verdict == lifecycle.Converged && s.Goal == api.TargetReady {
		return api.ObjectNotUp, fmt.Sprintf("it requires %s, which has not run yet", key)
	}
	if s.Verdict == lifecycle.Converged {
		return api.ObjectNotUp, fmt.Sprintf("it requires %s, which is %s", key, s.Goal)
	}
	return api.ObjectNotUp, fmt.Sprintf("it requires %s, which is %s", key, s.Verdict)
}

// longestCycle limits the length of a cycle of requirements that is found.
const longestCycle = 16

// cycleOf follows requirements, depth first, until they lead back to self. It returns the cycle,
// or nil.
func cycleOf(others lifecycle.Others, self string, path []string) []string {
	if len(path) > longestCycle {
		return nil
	}
	for _, next := range others.Standing(path[len(path)-1]).Requires {
		if next == self {
			return append(path, self)
		}
		if slices.Contains(path, next) {
			continue
		}
		if cycle := cycleOf(others, self, append(path[:len(path):len(path)], next)); cycle != nil {
			return cycle
		}
	}
	return nil
}
