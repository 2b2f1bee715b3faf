package volume

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
)

// This file decides which copies are good enough for a failover, and when the next one is due.

// StepCopy is the step that brings the copies up to date.
const StepCopy = "copy"

// Outputs of the step copy.
const (
	// fieldEarly exists while the copies are from before a pod was first ready.
	fieldEarly = "status.loops." + loopVolume + ".early"
	// fieldFirst is when the first later copy began.
	fieldFirst = "status.loops." + loopVolume + ".first"
	// fieldLast names the shutdown after which the home has tried to send a last copy, and then the machines that have got it.
	fieldLast = "status.loops." + loopVolume + ".last"
)

// Derived fields that the step copy reads. A volume in use has neither.
const (
	derivedUnused   = "unused"
	derivedShutdown = "shutdown"
)

// derivedFromLast tells the step hold that it continues from the last copy of a shutdown.
const derivedFromLast = "next.last"

func deriveCopies(c lifecycle.Cluster, s State, next Request, f api.Fields) {
	if down := shutdownOf(c, s); down.Stopped {
		f[derivedShutdown] = api.Str(lastCopyTag(s, down))
		if holders, _ := lastCopies(s, down); next.From == host.FromCopy && slices.Contains(holders, next.Machine) && maintenance.Supported(c) {
			f[derivedFromLast] = "true"
		}
	}

	isFirst := !s.Status.Has("status.copied") || s.Status.Has(fieldEarly)
	if isFirst && !s.Claim.Sync && !slices.ContainsFunc(c.Users(s.Key), hasStarted) && maintenance.Supported(c) {
		f[derivedUnused] = "true"
	}
}

// hasStarted reports whether an object is a pod that is ready, has ended, or runs and is not meant to become ready.
func hasStarted(o *lifecycle.Object) bool {
	if o.Fields.String("lifecycle.target") == api.TargetRunning {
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
	last := s.copies(fieldLast)
	if len(last) == 0 || last[0] != lastCopyTag(s, down) {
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
	return !tried && s.Fields.Int("spec.copies") > 0
}

// lastAttempts is how often the last copy is tried. The machine is off before the step could be retried.
const lastAttempts = 3

func sendCopy(ctx context.Context, h stephost.Host, in lifecycle.Inputs, machine string) (err error) {
	for range lastAttempts {
		_, err = h.Volumes().Send(ctx, input(in), host.Send{To: machine})
		if err == nil || !in.Fields.Has(derivedShutdown) {
			break
		}
	}
	return err
}

// noteCopies records whether a round of copies was a shutdown's last one, or came before the volume's first use.
func noteCopies(out lifecycle.Outputs, in lifecycle.Inputs, copied []string) {
	delete(out, fieldLast)
	if tag := in.Fields.String(derivedShutdown); tag != "" {
		last := in.Previous.Strings(fieldLast)
		if len(copied) > 0 || len(last) == 0 || last[0] != tag { // a failed repetition leaves the copies as they are
			last = append([]string{tag}, copied...)
		}
		out[fieldLast] = api.List(last...)
	}
	if len(copied) == 0 {
		return
	}

	switch {
	case in.Fields.Has(derivedUnused):
		out[fieldEarly] = "true"
	case out.Has(fieldEarly) || !out.Has("status.copied"):
		delete(out, fieldEarly)
		out[fieldFirst] = api.Time(in.Now)
	}
	out["status.copied"] = api.List(copied...)
}

// firstPause is the time between the first copies. It doubles up to spec.every, since a program sets up its data after its start.
const firstPause = 5 * time.Second

// Every returns the time between two updates of the copies of a volume with these fields.
func Every(f api.Fields) time.Duration { return cmp.Or(f.Duration("spec.every"), defaultEvery) }

// nextCopy implements [lifecycle.Step.Next].
func nextCopy(f api.Fields, last time.Time) time.Time {
	if f.Has(fieldSyncState) {
		return last.Add(syncPause(f))
	}
	pause := Every(f)
	if f.Has(fieldFirst) {
		pause = min(pause, max(last.Sub(f.Time(fieldFirst)).Abs(), firstPause))
	}
	return last.Add(pause)
}

// heirs returns the machines that have data from which a volume may continue by itself, best first.
func heirs(c lifecycle.Cluster, s State) []string {
	switch {
	case s.Claim.Sync && !s.Held():
		return s.givers()
	case s.Claim.Sync && s.Status.Has(fieldSyncState):
		return slices.DeleteFunc(slices.Clone(s.copies("status.copied")), func(machine string) bool { return machine == s.Claim.Machine })
	case s.Claim.Sync || s.Sync || s.Status.Has(fieldSyncState): // the copies are of the other type
		return nil
	}

	if down := shutdownOf(c, s); down.ID != 0 {
		machines, _ := lastCopies(s, down)
		return machines
	}
	if s.Status.Has(fieldEarly) {
		return nil
	}
	return append(s.givers(), s.copies("status.copied")...)
}

// unfitCopies returns why a volume must not fail over to the copies that it has, or "".
func unfitCopies(c lifecycle.Cluster, s State) string {
	switch {
	case len(heirs(c, s)) > 0:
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
	return s.Claim.Leased && !c.Member(s.Claim.Machine).Alive && slices.Contains(heirs(c, s), machine)
}
