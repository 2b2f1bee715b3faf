package volume

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
)

// This file makes the periodic copies, and decides which copies are good enough for a failover.

// lastRound returns [copyRound.Shutdown], and whether the next home continues from the last copy of that shutdown.
func lastRound(c lifecycle.Cluster, s State, next nextHome) (shutdown string, fromLastCopy bool) {
	down := shutdownOf(c, s)
	if !down.Stopped {
		return "", false
	}
	holders, _ := lastCopies(s, down)
	fromLastCopy = next.fromCopy() && slices.Contains(holders, next.machine())
	if fromLastCopy {
		c.Follow(api.Key{Kind: "Machine"})
	}
	return lastCopyTag(s, down), fromLastCopy
}

// neverUsed returns [copyRound.Unused].
func neverUsed(c lifecycle.Cluster, s State) bool {
	isFirst := !s.status().HasCopied() || s.Status.Has(fieldEarly)
	isUnused := isFirst && !s.Claim.Sync && !slices.ContainsFunc(c.Users(s.Key), hasStarted)
	if isUnused {
		c.Follow(api.Key{Kind: "Machine"})
	}
	return isUnused
}

// hasStarted reports whether an object is a pod that is ready, has ended, or runs and is not meant to become ready.
func hasStarted(o *lifecycle.Object) bool {
	if fields.PodLifecycle(o.Fields).Target() == api.TargetRunning {
		return o.Results["container"].Phase == lifecycle.PhaseDone
	}
	return o.Results["ready"].Phase == lifecycle.PhaseDone
}

func shutdownOf(c lifecycle.Cluster, s State) host.Shutdown { return shutdownAt(c, s.Claim.Machine) }

func shutdownAt(c lifecycle.Cluster, machine string) host.Shutdown {
	if machine == "" {
		return host.Shutdown{}
	}
	home, ok := c.Follow(api.Key{Kind: "Machine", Name: machine})
	if !ok {
		return host.Shutdown{}
	}
	return maintenance.ShutdownOf(home)
}

func lastCopyTag(s State, down host.Shutdown) string { return fmt.Sprint(s.Version(), " ", down.ID) }

// lastCopies returns the machines that have got the last copy of a shutdown, and whether the home has tried to send that.
func lastCopies(s State, down host.Shutdown) (machines []string, tried bool) {
	last := s.Status.Strings(fieldLast)
	if !s.keepsCopies() || len(last) == 0 || last[0] != lastCopyTag(s, down) {
		return nil, false
	}
	return last[1:], true
}

// OwesLastCopy reports whether an object is a volume with copies whose home has not tried to send the last one of a shutdown.
func OwesLastCopy(o *lifecycle.Object, down host.Shutdown) bool {
	if !Is(o.Key) || o.Deleted {
		return false
	}
	s := Of(o)
	_, tried := lastCopies(s, down)
	return !tried && s.spec().Copies() > 0
}

// copyAll is the step copy.
func copyAll(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r, last := codec.Decode[copyReads](in.Fields), codec.Decode[copyStatus](in.Previous)
	if r.Partners.Present {
		return syncCopy(ctx, h, in, r, last)
	}

	out := last
	if last.Sync.State != "" { // a synchronous copy is of no use once sync is off
		out = copyStatus{}
	}

	var copied, failed []string
	for _, machine := range r.Assigned {
		send := host.Send{To: machine}
		if r.Shutdown == "" && last.Early == "" && slices.Contains(last.Copied.Strings(), machine) {
			send.Within = longestPause(defaultEvery, last.First, in.Now)
		}
		err := sendCopy(ctx, h, r.volume(in), send, r.Shutdown != "")
		out.Full = noteRoom(out.Full, machine, err)
		if err != nil {
			failed = append(failed, err.Error())
		} else {
			copied = append(copied, machine)
		}
	}
	out = noteCopies(out, copied, r.Unused, in.Now)
	out.Last = lastCopyRecord(last.Last.Strings(), r.Shutdown, copied)
	if len(failed) > 0 {
		return nil, &lifecycle.Error{Code: api.StepFailed, Message: strings.Join(failed, "; "), Outputs: codec.Encode(out)}
	}

	// Fewer copies give the full machines another chance. If each success did, a group could alternate between two of them forever.
	if len(copied) > 0 && len(copied) < len(last.Copied.Strings()) {
		out.Full = nil
	}
	return codec.Encode(out), nil
}

// lastAttempts is how often the last copy is tried. The machine is off before the step could be retried.
const lastAttempts = 3

func sendCopy(ctx context.Context, h host.Host, v host.Volume, send host.Send, isLast bool) (err error) {
	for range lastAttempts {
		_, err = h.Volumes().Send(ctx, v, send)
		if err == nil || !isLast {
			break
		}
	}
	return err
}

func rawList(items ...string) codec.Raw { return codec.Raw(api.List(items...)) }

// noteCopies records the machines that have got a round of copies, and whether that came before the volume's first use.
func noteCopies(out copyStatus, copied []string, unused bool, now time.Time) copyStatus {
	if len(copied) == 0 {
		return out
	}

	switch {
	case unused:
		out.Early = "true"
	case out.Early != "" || out.Copied == "":
		out.Early, out.First = "", now
	}
	out.Copied = rawList(copied...)
	return out
}

// lastCopyRecord returns [portableCopies.Last] after a round of copies.
func lastCopyRecord(before []string, shutdown string, copied []string) codec.Raw {
	switch {
	case shutdown == "":
		return ""
	case len(copied) == 0 && len(before) > 0 && before[0] == shutdown: // a failed repetition leaves the copies as they are
		return rawList(before...)
	}
	return rawList(append([]string{shutdown}, copied...)...)
}

// firstPause is the time between the first copies. It doubles up to spec.every, since a program sets up its data after its start.
const firstPause = 5 * time.Second

// Every returns the longest time between two updates of the copies of a volume with these fields.
func Every(f api.Fields) time.Duration { return cmp.Or(fields.VolumeSpec(f).Every(), defaultEvery) }

// nextCopy implements [lifecycle.Step.Next].
func nextCopy(f api.Fields, last time.Time) time.Time {
	if sync := fields.VolumeStatus(f).Loops().Volume().Sync(); sync.HasState() {
		return last.Add(syncPause(sync.State()))
	}
	pause := longestPause(Every(f), f.Time(fieldFirst), last)
	if !fields.VolumeSpec(f).HasEvery() {
		pause = min(pause, offerEvery)
	}
	return last.Add(pause)
}

// offerEvery is how often the home may update the copies of a volume whose spec does not set every.
const offerEvery = 15 * time.Second

// longestPause returns the time until the next copies are due. first is the time of the first ones after the volume's first use, or zero.
func longestPause(every time.Duration, first, now time.Time) time.Duration {
	if first.IsZero() {
		return every
	}
	return min(every, max(now.Sub(first).Abs(), firstPause))
}

// failoverCandidates returns the machines that have data from which a volume may continue by itself, best first.
func failoverCandidates(c lifecycle.Cluster, s State) []string {
	switch {
	case s.Claim.Sync && !s.Held():
		return s.moveSources()
	case s.Claim.Sync && s.syncStatus().HasState():
		return slices.DeleteFunc(s.copied(), func(machine string) bool { return machine == s.Claim.Machine })
	case s.Claim.Sync || s.Sync || s.syncStatus().HasState(): // the copies are of the other type
		return nil
	}

	if down := shutdownOf(c, s); down.ID != 0 {
		machines, _ := lastCopies(s, down)
		return machines
	}
	if s.Status.Has(fieldEarly) {
		return nil
	}
	return append(s.moveSources(), s.copied()...)
}

// unfitCopies returns why a volume must not fail over to the copies that it has, or "".
func unfitCopies(c lifecycle.Cluster, s State) string {
	switch {
	case len(failoverCandidates(c, s)) > 0:
		return ""
	case s.Sync || s.Claim.Sync:
		return fmt.Sprintf("no copy of %s is in sync", s.Key)
	case shutdownOf(c, s).ID != 0:
		return fmt.Sprintf("%s was shut down without sending a last copy of %s, so a failover could lose writes", s.Claim.Machine, s.Key)
	case s.Status.Has(fieldEarly):
		return fmt.Sprintf("the copy of %s is from before its pod was first ready", s.Key)
	}
	return ""
}

// MayInherit reports whether an object is a volume whose home is silent, and that may fail over to a machine.
func MayInherit(c lifecycle.Cluster, o *lifecycle.Object, machine string) bool {
	if !Is(o.Key) || o.Deleted {
		return false
	}
	s := In(c, o)
	return s.Claim.Leased && !c.Member(s.Claim.Machine).Alive && slices.Contains(failoverCandidates(c, s), machine)
}
