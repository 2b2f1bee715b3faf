package volume

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// This file has the steps of a synchronous volume. Package feature/volumes/pair decides which disk may be written.

// syncGrace is the default grace of a synchronous volume. It ends before the old home's lease does.
const syncGrace = 5 * time.Second

// grace returns how long the home may be silent before a failover begins.
func (s State) grace() time.Duration {
	if s.Claim.Sync {
		return cmp.Or(s.spec().Grace(), syncGrace)
	}
	return cmp.Or(s.spec().Grace(), defaultGrace)
}

// partners returns [syncPartners.Partners].
func (s State) partners() []string {
	partners := append(s.assigned(), s.Target())
	return slices.Compact(slices.DeleteFunc(partners, func(m string) bool { return m == s.Claim.Machine }))
}

// oldPartners returns the machines from which the synchronous volumes of a group have just come. Those lack only a few blocks.
func oldPartners(volumes []State) (list []string) {
	for _, s := range volumes {
		if s.Claim.Sync && (len(s.moveSources()) > 0 || slices.Contains(s.assigned(), s.Home())) {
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
	if !isSync || g.silentFor(machine, sparePatience) {
		return false
	}
	return !g.self.Held() || !g.c.Member(g.self.Home()).Alive || !g.canReplace(machine)
}

// syncCopy is the step copy of a synchronous volume.
func syncCopy(ctx context.Context, h host.Host, in lifecycle.Inputs, r copyReads, last copyStatus) (lifecycle.Outputs, error) {
	partners := r.Partners.Value
	if r.Shutdown != "" {
		partners = nil // a new copy would come too late
	}
	toAdd := partners
	if slices.Contains(partners, last.Sync.Machine.Value) {
		toAdd = nil // report a lost copy first, since reconnecting may take a minute
	}
	state, err := h.Sync(ctx, r.volume(in), toAdd)

	out := noteSync(last, state, r.Shutdown)
	if len(partners) > 0 {
		out.Full = noteRoom(out.Full, partners[0], err)
		out.copyFailures = noteRefusal(out.copyFailures, r.Evacuated, in.Now, attempt{
			machine: partners[0], partner: state.Partner,
			failed:  len(toAdd) > 0 && err != nil && state.Phase != "",
			dropped: last.Sync.Machine.Value == partners[0] && state.Phase == host.SyncAlone,
		})
	}
	if err == nil && state.Partner != "" {
		return codec.Encode(out), nil
	}

	failure := &lifecycle.Error{Code: api.StepFailed, Message: "it has lost the connection to its copy", Outputs: codec.Encode(out)}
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

// noteSync returns the outputs of the step copy for a state. If that is unknown, the copy remains the standby.
func noteSync(out copyStatus, state host.SyncState, shutdown string) copyStatus {
	if state.Phase != "" {
		out = copyStatus{Sync: syncStatus{State: state.Phase}, copyFailures: out.copyFailures}
	}
	switch state.Phase {
	case host.SyncInSync:
		out.Sync.Machine, out.Copied = codec.Some(state.Partner), rawList(state.Partner)
	case host.SyncCatchingUp:
		percent := min(100*(state.Size-state.Behind)/max(state.Size, 1), 99)
		out.Sync.Machine, out.Sync.Percent = codec.Some(state.Partner), codec.Some(percent/percentStep*percentStep)
	}
	if shutdown != "" {
		out.Last = rawList(append([]string{shutdown}, out.Copied.Strings()...)...)
	}
	return out
}

// syncPause returns the time between two runs of the step copy. The machine also runs it when the connection changes.
func syncPause(state string) time.Duration {
	if state == host.SyncCatchingUp {
		return 5 * time.Second
	}
	return time.Minute
}

func awaitSync(_ lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	sync := codec.Decode[catchUpReads](in.Fields).Sync
	if sync.State != host.SyncCatchingUp {
		return nil, nil
	}
	message := fmt.Sprintf("its copy on %s is catching up, and has %d %%", sync.Machine.Value, sync.Percent.Value)
	return nil, &lifecycle.Pending{Message: message}
}

func prefetch(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r := codec.Decode[prefetchReads](in.Fields)
	return nil, h.Prefetch(ctx, r.volume(in), r.Partner, r.Images)
}

// SwapsRoles reports whether an object is a synchronous volume whose copy can take over in a shutdown of its home.
func SwapsRoles(o *lifecycle.Object, down host.Shutdown) bool {
	return Is(o.Key) && !o.Deleted && len(Of(o).inSyncAtShutdown(down)) > 0
}

// inSyncAtShutdown returns the machines that were in sync when the pods had stopped for a shutdown.
func (s State) inSyncAtShutdown(down host.Shutdown) []string {
	if !s.Claim.Sync || !s.Claim.Leased || !down.Stopped {
		return nil
	}
	machines, _ := lastCopies(s, down)
	return machines
}

// swapsRoles reports whether a volume fails over at once, because its home shuts down and the machine with its copy does not.
func swapsRoles(c lifecycle.Cluster, s State) bool {
	staysOn := func(machine string) bool { return shutdownAt(c, machine).ID == 0 }
	return s.Claim.Sync && slices.ContainsFunc(s.inSyncAtShutdown(shutdownOf(c, s)), staysOn)
}
