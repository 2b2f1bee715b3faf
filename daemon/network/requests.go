package network

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/service"
)

// Requests waits for the requests that sites have open at a pod.
type Requests struct {
	self      string
	directory *service.Directory
	sites     *sites.Process
	lost      func(crdt.MachineID) bool
	ask       func(ctx context.Context, machine crdt.MachineID, podID string) error

	mu      sync.Mutex                // guards the fields below; their values are immutable
	members map[string]crdt.MachineID // by name
	served  []sites.Pods
}

func (r *Requests) set(members map[string]crdt.MachineID, served []sites.Pods) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.members, r.served = members, served
}

// Await returns when the requests that the sites of all machines have open at a pod have ended, or when the context ends. Call it
// after [Follower.Drain]. It skips machines that don't answer, or that run a release without the call.
func (r *Requests) Await(ctx context.Context, podID string) {
	r.mu.Lock()
	served := r.served
	r.mu.Unlock()

	// The pod's labels and services may have changed since it got its requests, but its namespace has not.
	key, _ := r.find(podID)
	if !slices.ContainsFunc(served, func(p sites.Pods) bool { return p.Service.Namespace == key.Namespace }) {
		return
	}

	var here sync.WaitGroup
	here.Go(func() { _ = r.AwaitHere(ctx, podID) }) // fails only with the context
	ask := func(ctx context.Context, id crdt.MachineID) error { return r.ask(ctx, id, podID) }
	_ = r.callOthers(ctx, ask) // no failure may hold up the stop
	here.Wait()
}

// AwaitHere is like Await, for the sites of this machine. It returns the context's error if that ends first.
func (r *Requests) AwaitHere(ctx context.Context, podID string) error {
	_, addresses := r.find(podID)
	if len(addresses) == 0 {
		return nil
	}
	return r.sites.AwaitRequests(ctx, addresses)
}

// AwaitAllHere is like AwaitHere, for all pods.
func (r *Requests) AwaitAllHere(ctx context.Context) error {
	var keys []api.Key
	for _, p := range r.directory.Pods() {
		keys = append(keys, p.Key)
	}
	return r.sites.AwaitRequests(ctx, addressesOf(r.directory, keys))
}

// machineCall is a call of another machine.
type machineCall func(context.Context, crdt.MachineID) error

// callOthers calls all other machines that are not silent, and returns their errors. It does not wait for one that this machine has lost.
func (r *Requests) callOthers(ctx context.Context, call machineCall) error {
	r.mu.Lock()
	members := r.members
	r.mu.Unlock()

	errs := syncs.Map(slices.Collect(maps.Keys(members)), syncs.All, func(name string) error {
		switch {
		case name == r.self || r.isSilent(name):
			return nil
		case r.lost(members[name]):
			return fmt.Errorf("%s does not answer", name)
		}
		return r.callWhileItAnswers(ctx, name, members[name], call)
	})
	return errors.Join(errs...)
}

// callWhileItAnswers cancels a call when its machine stops answering.
func (r *Requests) callWhileItAnswers(ctx context.Context, name string, id crdt.MachineID, call machineCall) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	var calling sync.WaitGroup
	calling.Go(func() {
		defer cancel()
		err = call(ctx, id)
	})

	for syncs.After(ctx, watchEvery) && !r.isSilent(name) && !r.lost(id) {
	}
	cancel()
	calling.Wait()
	return err
}

func (r *Requests) isSilent(name string) bool {
	m, known := r.directory.Machine(name)
	return !known || m.Silent
}

// find returns the key and the addresses of a pod, or zero values.
func (r *Requests) find(podID string) (api.Key, []netip.Addr) {
	found := r.directory.PodsIf(func(p service.Pod) bool { return p.ID == podID })
	if len(found) == 0 {
		return api.Key{}, nil
	}
	return found[0].Key, addressesOf(r.directory, []api.Key{found[0].Key})
}
