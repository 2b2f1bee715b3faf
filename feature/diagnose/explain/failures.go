package explain

import (
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
)

// pastResult is a result of a step, with the name of the machine that wrote it.
type pastResult struct {
	crdt.Register
	machine string
}

// pastResults returns the results of a step that are among a peer's latest, the oldest first. A step's register forgets its failures.
type pastResults func(key api.Key, step string) []pastResult

// pastResultsOf reads the results when they are first needed. A member can write results about any object, so its word counts only
// while it has the object.
func pastResultsOf(e *Explainer) pastResults {
	type stepOf struct {
		key  api.Key
		name string
	}
	all := sync.OnceValue(func() map[stepOf][]pastResult {
		byStep := map[stepOf][]pastResult{}
		results, _ := e.core.Events(0)
		for _, h := range results {
			step := stepOf{h.Key, h.Step}
			byStep[step] = append(byStep[step], pastResult{h.Register, h.Machine})
		}
		return byStep
	})

	return func(key api.Key, step string) []pastResult {
		host := ""
		if s, ok := e.See(key); ok {
			host = s.Kind.MachineOf(s.Object)
		}
		return slices.DeleteFunc(slices.Clone(all()[stepOf{key, step}]), func(r pastResult) bool {
			isHost := host != "" && e.core.NameOf(r.Executor) == host
			return !isHost && e.core.Trust().ByMember(crdt.Place{Machine: r.Executor})
		})
	}
}

// lastFailure is a [lifecycle.Scene.LastFailure].
func (p pastResults) lastFailure(key api.Key, step string) (code, message string) {
	for _, r := range slices.Backward(p(key, step)) {
		if r.Code != "" {
			return r.Code, r.Message
		}
	}
	return "", ""
}

// relapses is a [lifecycle.Scene.Relapses].
func (p pastResults) relapses(key api.Key, step string) (list []lifecycle.Relapse) {
	previous := map[crdt.MachineID]crdt.Register{}
	for _, r := range p(key, step) {
		if before := previous[r.Executor]; before.Phase == crdt.PhaseDone && r.Code != "" {
			list = append(list, lifecycle.Relapse{
				Machine: r.machine, Done: time.UnixMilli(before.Finished), Failed: time.UnixMilli(r.Finished), Code: r.Code, Message: r.Message,
			})
		}
		previous[r.Executor] = r.Register
	}
	return list
}
