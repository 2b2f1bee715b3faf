package volume

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/lifecycle"
)

// This file has the steps of a synchronous volume. Package internal/data/pair decides which disk may be written.

// Outputs of the step copy. They are stale unless the claim is synchronous.
const (
	fieldSync        = "status.loops." + loopVolume + ".sync"
	fieldSyncState   = fieldSync + ".state"
	fieldSyncMachine = fieldSync + ".machine"
	fieldSyncPercent = fieldSync + ".percent"
)

// derivedPartners lists the machines that may keep the copy, best first. Only a synchronous volume has it.
const derivedPartners = "partners"

const (
	stepCatchUp  = "catch-up"
	stepPrefetch = "prefetch"
)

// syncGrace is the default grace of a synchronous volume. It ends before the old home's lease does.
const syncGrace = 5 * time.Second

// grace returns how long the home may be silent before a failover begins.
func (s State) grace() time.Duration {
	if s.Claim.Sync {
		return cmp.Or(s.Fields.Duration("spec.grace"), syncGrace)
	}
	return cmp.Or(s.Fields.Duration("spec.grace"), defaultGrace)
}

func deriveSync(s State, f api.Fields) {
	if !s.Claim.Sync {
		return
	}
	partners := append(slices.Clone(s.copies("status.copies")), s.Target())
	f[derivedPartners] = api.List(slices.Compact(slices.DeleteFunc(partners, func(m string) bool { return m == s.Claim.Machine }))...)
}

// oldPartners returns the machines from which the synchronous volumes of a group have just come. Those lack only a few blocks.
func oldPartners(volumes []State) (list []string) {
	for _, s := range volumes {
		if s.Claim.Sync && (len(s.givers()) > 0 || slices.Contains(s.copies("status.copies"), s.Home())) {
			list = append(list, s.formerHome())
		}
	}
	return slices.DeleteFunc(list, func(machine string) bool { return machine == "" })
}

// keepsCopy reports whether a machine may keep the copy that it has. A synchronous one stays on a drained machine unless it can be
// replaced. While the home is silent or has not confirmed a move, the volume may need that disk.
func keepsCopy(g *group, machine string) bool {
	if g.usable(machine, sparePatience) {
		return !slices.Contains(g.refused(), machine)
	}

	isSync := slices.ContainsFunc(g.volumes, func(s State) bool { return s.Claim.Sync })
	if !isSync || g.lasted(g.c.Member(machine), sparePatience) {
		return false
	}
	return !g.self.Held() || !g.c.Member(g.self.Home()).Alive || !g.canReplace(machine)
}

func syncSteps() []lifecycle.Step {
	return []lifecycle.Step{{
		Name:     stepCatchUp,
		If:       []string{derivedPartners},
		Requires: []string{StepCopy},
		Reads:    []string{"status.machine", fieldSync},
		Timeout:  long,
		Decide:   awaitSync,
	}, {
		Name:     stepPrefetch,
		If:       []string{derivedPartners},
		Requires: []string{StepCopy},
		Reads:    reads(fieldSyncMachine, "images"),
		Timeout:  long,
		Every:    time.Hour,
		Do:       stephost.Do(prefetch),
	}}
}

// syncCopy is the step copy of a synchronous volume.
func syncCopy(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	if !h.Has(stephost.Sync) {
		return nil, stephost.ErrNoSync
	}
	partners, shutdown := in.Fields.Strings(derivedPartners), in.Fields.String(derivedShutdown)
	if shutdown != "" {
		partners = nil // a new copy would come too late
	}
	toAdd := partners
	if slices.Contains(partners, in.Previous.String(fieldSyncMachine)) {
		toAdd = nil // report a lost copy first, since reconnecting may take a minute
	}
	state, err := h.Sync(ctx, input(in), toAdd)

	out := lifecycle.Outputs{}
	maps.Copy(out, in.Previous)
	noteSync(out, state, shutdown)
	if len(partners) > 0 {
		noteRoom(out, fullForCopy, partners[0], err)
		noteRefusal(out, in, attempt{
			machine: partners[0], partner: state.Partner,
			failed:  len(toAdd) > 0 && err != nil && state.Phase != "",
			dropped: in.Previous.String(fieldSyncMachine) == partners[0] && state.Phase == host.SyncAlone,
		})
	}
	if err == nil && state.Partner != "" {
		return out, nil
	}

	failure := &lifecycle.Error{Code: api.StepFailed, Message: "it has lost the connection to its copy", Outputs: out}
	if err != nil {
		failure.Message = err.Error()
	} else if len(partners) == 0 {
		failure.Message = "no other machine can keep its copy"
	}
	if state.Phase == host.SyncAlone {
		failure.Code, failure.Message = api.VolumeAlone, "it is alone: "+failure.Message
	}
	return nil, failure
}

// percentStep is the precision of the progress, which bounds its entries in the log.
const percentStep = 5

// noteSync updates the outputs of the step copy. If the state is unknown, the copy remains the heir.
func noteSync(out lifecycle.Outputs, state host.SyncState, shutdown string) {
	if state.Phase != "" {
		lasting := []string{fullForCopy, fieldRefused, fieldFailing, fieldDrops}
		maps.DeleteFunc(out, func(path, _ string) bool { return !slices.Contains(lasting, path) })
		out[fieldSyncState] = api.Str(state.Phase)
	}
	switch state.Phase {
	case host.SyncInSync:
		out[fieldSyncMachine], out["status.copied"] = api.Str(state.Partner), api.List(state.Partner)
	case host.SyncCatchingUp:
		percent := min(100*(state.Size-state.Behind)/max(state.Size, 1), 99)
		out[fieldSyncMachine], out[fieldSyncPercent] = api.Str(state.Partner), api.Int(percent/percentStep*percentStep)
	}
	if shutdown != "" {
		out[fieldLast] = api.List(append([]string{shutdown}, out.Strings("status.copied")...)...)
	}
}

// syncPause returns the time between two runs of the step copy. The machine also runs it when the connection changes.
func syncPause(f api.Fields) time.Duration {
	if f.String(fieldSyncState) == host.SyncCatchingUp {
		return 5 * time.Second
	}
	return time.Minute
}

func awaitSync(_ lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	f := in.Fields
	if f.String(fieldSyncState) != host.SyncCatchingUp {
		return nil, nil
	}
	message := fmt.Sprintf("its copy on %s is catching up, and has %d %%", f.String(fieldSyncMachine), f.Int(fieldSyncPercent))
	return nil, &lifecycle.Pending{Message: message}
}

func prefetch(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	return nil, h.Prefetch(ctx, input(in), in.Fields.String(fieldSyncMachine), in.Fields.Strings("images"))
}

// SwapsRoles reports whether an object is a synchronous volume whose copy can take over in a shutdown of its home.
func SwapsRoles(o *lifecycle.Object, down host.Shutdown) bool {
	return Is(o.Key) && !o.Deleted && len(Of(o).takers(down)) > 0
}

// takers returns the machines that were in sync when the pods had stopped for a shutdown.
func (s State) takers(down host.Shutdown) []string {
	if !s.Claim.Sync || !s.Claim.Leased || !down.Stopped {
		return nil
	}
	machines, _ := lastCopies(s, down)
	return machines
}

// swapsRoles reports whether a volume fails over at once, because its home shuts down and the machine with its copy does not.
func swapsRoles(c lifecycle.Cluster, s State) bool {
	staysOn := func(machine string) bool { return shutdownAt(c, machine).ID == 0 }
	return s.Claim.Sync && slices.ContainsFunc(s.takers(shutdownOf(c, s)), staysOn)
}
