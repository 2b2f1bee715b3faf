package network

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/netstack/service"
)

func TestAStopWaitsOnlyForMachinesThatAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		directory := service.NewDirectory()
		directory.Update(service.Change{
			Machines: []service.Machine{{Name: "m1"}, {Name: "m2"}, {Name: "m3", Silent: true}},
			Pods:     []service.Pod{{Key: api.Key{Namespace: "shop"}, ID: "web"}, {Key: api.Key{Namespace: "batch"}, ID: "worker"}},
		})
		var lost atomic.Bool
		asked := make(chan crdt.MachineID, 3) // one for each machine
		r := &Requests{self: "m1", directory: directory, lost: func(crdt.MachineID) bool { return lost.Load() }}
		r.ask = func(ctx context.Context, id crdt.MachineID, _ string) error {
			asked <- id
			<-ctx.Done()
			return ctx.Err()
		}
		r.set(map[string]crdt.MachineID{"m1": {1}, "m2": {2}, "m3": {3}}, []sites.Pods{{Service: api.Key{Namespace: "shop"}}})

		r.Await(t.Context(), "worker") // no site leads to it
		returned := make(chan bool, 1) // the only result
		go func() {
			r.Await(t.Context(), "web")
			returned <- true
		}()
		synctest.Wait()
		if len(returned) > 0 || len(asked) != 1 || <-asked != (crdt.MachineID{2}) {
			t.Error("the stop does not wait for m2 alone")
		}

		lost.Store(true)
		<-returned
	})
}
