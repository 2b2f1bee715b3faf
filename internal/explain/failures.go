package explain

import (
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// pastFailures returns the failures among a peer's latest results, by step. A step's register forgets them.
type pastFailures func() map[stepOf]failures

type stepOf struct {
	key  api.Key
	name string
}

type failures struct {
	last     crdt.Register
	relapses []lifecycle.Relapse
}

// failuresOf reads the results when they are first needed. counts reports whether a machine's word about an object counts.
func failuresOf(c *peer.Core, counts func(key api.Key, machine string) bool) pastFailures {
	return sync.OnceValue(func() map[stepOf]failures {
		type writer struct {
			step    stepOf
			machine string
		}
		all, done := map[stepOf]failures{}, map[writer]int64{} // done has the end of a writer's last result, if that is a success
		results, _ := c.Events(0)
		for _, h := range results {
			step, r := stepOf{h.Key, h.Step}, h.Register
			if r.Code != "" && !counts(h.Key, h.Machine) {
				continue
			}

			by := writer{step, h.Machine}
			if r.Code != "" {
				f := all[step]
				f.last = r
				if at, ok := done[by]; ok {
					f.relapses = append(f.relapses, lifecycle.Relapse{
						Machine: h.Machine, Done: time.UnixMilli(at), Failed: time.UnixMilli(r.Finished), Code: r.Code, Message: r.Message,
					})
				}
				all[step] = f
			}

			if delete(done, by); r.Phase == crdt.PhaseDone {
				done[by] = r.Finished
			}
		}
		return all
	})
}

// lastFailure is a [lifecycle.Scene.LastFailure].
func (p pastFailures) lastFailure(key api.Key, name string) (code, message string) {
	r := p()[stepOf{key, name}].last
	return r.Code, r.Message
}

// relapses is a [lifecycle.Scene.Relapses].
func (p pastFailures) relapses(key api.Key, name string) []lifecycle.Relapse {
	return p()[stepOf{key, name}].relapses
}
