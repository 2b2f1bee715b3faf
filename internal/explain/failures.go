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

// failuresOf reads the results when they are first needed.
func failuresOf(c *peer.Core) pastFailures {
	return sync.OnceValue(func() map[stepOf]failures {
		all, done := map[stepOf]failures{}, map[stepOf]int64{} // done has the end of each step's last result, if that is a success
		results, _ := c.Events(0)
		for _, h := range results {
			step, r := stepOf{h.Key, h.Step}, h.Register
			if r.Code != "" {
				f := all[step]
				f.last = r
				if at, ok := done[step]; ok {
					f.relapses = append(f.relapses, lifecycle.Relapse{
						Done: time.UnixMilli(at), Failed: time.UnixMilli(r.Finished), Code: r.Code, Message: r.Message,
					})
				}
				all[step] = f
			}

			if delete(done, step); r.Phase == crdt.PhaseDone {
				done[step] = r.Finished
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
