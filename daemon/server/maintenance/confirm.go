package maintenance

import (
	"context"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/maintenancemode"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

const (
	// confirmTime covers the spread of the change, the grace of open requests, and the verdict on a machine that has just failed.
	confirmTime = 30 * time.Second
	// recheckAfter is the pause between two reads of the log, and retryAfter that after a failed call.
	recheckAfter = 25 * time.Millisecond
	retryAfter   = 250 * time.Millisecond
)

// Machine is this machine.
type Machine struct {
	Read sources.Read
	// Enforce returns when the machine's sites follow its log, and have evicted the visitors that a maintenance excludes.
	Enforce func(context.Context) error
}

// Await returns when this machine has heard of a switch, and enforces it.
func (m Machine) Await(ctx context.Context, req *apiv1.AwaitMaintenanceRequest) error {
	for {
		var heard bool
		err := m.Read(ctx, func(c *peer.Core) *api.Error {
			heard = holds(c.Cluster(nil), req)
			return nil
		})
		if err != nil {
			return err
		}
		if heard {
			return m.Enforce(ctx)
		}
		if !syncs.After(ctx, recheckAfter) {
			return ctx.Err()
		}
	}
}

// holds reports whether the objects have the maintenance that a request describes.
func holds(c lifecycle.Cluster, req *apiv1.AwaitMaintenanceRequest) bool {
	key, admitted := rpc.KeyOf(req.GetKey()), routing.ParseRanges(req.GetAdmit())
	matches := func(m *routing.Maintenance) bool {
		if m == nil {
			return !req.GetOn()
		}
		return req.GetOn() && slices.Equal(m.Admit, admitted)
	}

	if key.Name != "" {
		o, exists := c.Object(key)
		return exists && !o.Deleted && matches(site.MaintenanceOf(c, o))
	}

	// Only the mode tells whether later sites are closed. A cluster with older peers has none.
	hasMode := maintenancemode.Of(c, key.Namespace) != nil
	if hasMode != req.GetOn() && (hasMode || !req.GetOnlySites()) {
		return false
	}
	for o := range c.Find("Site", func(o lifecycle.Outline) bool { return o.Key.Namespace == key.Namespace }) {
		if !o.Deleted && !site.IsInternal(o.Fields) && !matches(site.MaintenanceOf(c, o)) {
			return false
		}
	}
	return true
}

// Call makes a machine, which may be this one, run [Machine.Await].
type Call func(ctx context.Context, machine string) error

// view is this machine's knowledge of a switch and of the cluster.
type view struct {
	holds, isolated bool
	alive           []string
	silent          []string
}

// Confirm waits until all machines that are not silent enforce a switch, which this machine has written. It ends early if another change
// replaces the switch.
func Confirm(
	ctx context.Context, read sources.Read, req *apiv1.AwaitMaintenanceRequest, call Call,
) (*apiv1.AwaitMaintenanceResponse, error) {
	return confirm(ctx, call, func() (v view, err error) {
		err = read(ctx, func(c *peer.Core) *api.Error {
			v = viewOf(c, req)
			return nil
		})
		return v, err
	})
}

func viewOf(c *peer.Core, req *apiv1.AwaitMaintenanceRequest) view {
	v := view{holds: holds(c.Cluster(nil), req), isolated: podset.Isolated(c.Cluster(nil))}
	for _, m := range c.Members() {
		if m.Alive {
			v.alive = append(v.alive, m.Name)
		} else {
			v.silent = append(v.silent, m.Name)
		}
	}
	return v
}

// answer is the end of the calls of one machine.
type answer struct {
	machine string
	err     error
}

func confirm(ctx context.Context, call Call, look func() (view, error)) (*apiv1.AwaitMaintenanceResponse, error) {
	v, err := look()
	if err != nil {
		return nil, err
	}

	calls, cancel := context.WithTimeout(ctx, confirmTime)
	asked := slices.Concat(v.alive, v.silent) // a silent machine may return meanwhile
	answers := make(chan answer, len(asked))  // one of each machine
	wait := syncs.Start(asked, syncs.All, func(machine string) { answers <- answer{machine, keepCalling(calls, call, machine)} })
	defer wait()
	defer cancel()

	results := map[string]error{}
	lacksResult := func(machine string) bool {
		_, has := results[machine]
		return !has && slices.Contains(asked, machine)
	}
	for v.holds && slices.ContainsFunc(v.alive, lacksResult) {
		select {
		case a := <-answers:
			results[a.machine] = a.err
		case <-time.After(retryAfter):
		}
		if v, err = look(); err != nil {
			return nil, err
		}
	}
	return v.verdict(results), nil
}

// keepCalling calls a machine until it confirms, turns out to be too old, or the context ends.
func keepCalling(ctx context.Context, call Call, machine string) error {
	for {
		err := call(ctx, machine)
		if err == nil || rpc.LacksCall(err) || !syncs.After(ctx, retryAfter) {
			return err
		}
	}
}

// verdict returns the answer for the results of the machines' calls.
func (v view) verdict(results map[string]error) *apiv1.AwaitMaintenanceResponse {
	if !v.holds {
		return &apiv1.AwaitMaintenanceResponse{Replaced: true}
	}

	out := &apiv1.AwaitMaintenanceResponse{Isolated: v.isolated}
	for _, machine := range v.silent {
		if err, has := results[machine]; !has || err != nil {
			out.Silent = append(out.Silent, machine)
		}
	}
	for _, machine := range slices.Sorted(maps.Keys(results)) {
		if err := results[machine]; err != nil && slices.Contains(v.alive, machine) {
			out.Unconfirmed = append(out.Unconfirmed, machine+": "+rpc.Message(err))
		}
	}
	return out
}
