package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
)

// Kind returns the kind Volume.
func Kind(pods Pods) lifecycle.Kind {
	return lifecycle.Kind{
		Table: table,
		Targets: []lifecycle.Target{{
			Name: api.TargetReady, Goal: true,
			Requires: []string{
				StepHold, "schedule", "spread", "limit", "send", "transfer", "copy", stepCatchUp, stepPrefetch, "backup", "timely",
			},
			Doc: "The data is where it should be, and so are its copies and backups.",
		}},
		Loops: []lifecycle.Loop{scheduler(pods), keeper(), backups()},
		Uses:  usesSecret,
		Vet:   vet,
		Derive: func(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
			g := groupOf(c, pods, o)
			f := g.derive()
			deriveBackup(c, g.self, o.Results["backup"], f)
			f["setbacks"] = api.Int(o.Results["transfer"].Failures / 3) // if send then fails too, the pods return
			return f
		},
		Explainer: explainer(pods),
		Admission: admission(),
	}
}

// scheduler chooses the machines.
func scheduler(pods Pods) lifecycle.Loop {
	inGroup := func(decide func(*group) (lifecycle.Outputs, error)) func(lifecycle.View, lifecycle.Inputs) (lifecycle.Outputs, error) {
		return func(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
			c := v.Cluster()
			o, _ := c.Object(in.Key)
			return decide(groupOf(c, pods, o))
		}
	}
	room := []string{"Machine", "Pod", "members", selector.NamespaceKind}
	return lifecycle.Loop{
		Name: loopScheduler,
		Steps: []lifecycle.Step{{
			Name:    "locate",
			Reads:   []string{"claim.machine", "next", "member", "tried"},
			Outputs: []string{"status.machine", "status.silent", "status.tried", "status.lost"},
			Timeout: 5 * time.Second,
			Decide:  locate,

			Patience: func(api.Fields) time.Duration { return haltPatience },
		}, {
			Name:     "schedule",
			Requires: []string{"locate"},
			Reads:    []string{"group"},
			Consults: room,
			Outputs:  []string{"status.target"},
			Timeout:  5 * time.Second,
			Decide:   inGroup((*group).schedule),
		}, {
			Name:     "spread",
			If:       []string{"spares"},
			Requires: []string{"locate"},
			Reads:    []string{"spec.copies", "spares", derivedEvacuated},
			Consults: room,
			Outputs:  []string{"status.copies", fieldReplaced},
			Timeout:  5 * time.Second,
			Decide:   inGroup((*group).spread),
		}},
	}
}

func locate(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	if err := awaitHalt(in); err != nil {
		return in.Previous, err
	}

	machine := in.Fields.String("next.machine")
	if !in.Fields.Bool("member") {
		// The claims of a removed machine no longer count, so they name an earlier home or none.
		if last := in.Previous.String("status.machine"); !v.Cluster().Belongs(last) || machine == "" {
			machine = cmp.Or(last, in.Previous.String("status.lost"), machine)
		}
		return nil, &lifecycle.Error{Code: api.VolumeLost, Wait: true, Outputs: lifecycle.Outputs{"status.lost": api.Str(machine)},
			Message: fmt.Sprintf("its data is on %s, which no longer belongs to the cluster", cmp.Or(machine, "a machine"))}
	}
	out := lifecycle.Outputs{"status.machine": api.Str(machine)}
	if in.Fields.String("next.from") == host.FromCopy {
		out["status.silent"] = api.Time(v.Member(in.Fields.String("claim.machine")).Since)
	}
	if in.Fields.Has("tried") {
		out["status.tried"] = in.Fields["tried"]
	}
	return out, nil
}

// StepHold is the step that makes a machine the home. The volume's lease lasts until it is undone.
const StepHold = "hold"

// long limits the steps whose duration depends on the amount of data.
const long = 24 * time.Hour

// reads returns the reads of a step that works on the data.
func reads(more ...string) []string {
	return append(more, "status.machine", "claim", "spec.size", "spec.snapshot", "spec.copies", "spec.sync")
}

// keeper holds, copies and moves the data.
func keeper() lifecycle.Loop {
	steps := []lifecycle.Step{{
		Name:     StepHold,
		Requires: []string{"locate"},
		Reads:    reads("next", "status.silent", "spec.onLoss", "spec.every"),
		Outputs:  []string{"status.generation", "status.claims", fieldConverting},
		Own:      "status.claims",
		Portable: []string{"status.generation"},
		Timeout:  time.Hour,
		Every:    time.Minute,
		Do:       stephost.Do(hold),
		Undo: stephost.Undo(func(ctx context.Context, h stephost.Host, in lifecycle.Inputs) error {
			return h.Volumes().Close(ctx, in.Key, in.ID)
		}),
	}, {
		Name:     "limit",
		If:       []string{"spec.size"},
		Requires: []string{StepHold},
		Reads:    reads(),
		Timeout:  time.Minute,
		Every:    10 * time.Second,
		Do: stephost.Do(func(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
			return nil, h.Volumes().Limit(ctx, input(in))
		}),
	}, {
		Name:     StepCopy,
		If:       []string{"spares"},
		Requires: []string{StepHold},
		After:    []string{"spread"},
		Reads:    reads("status.copies", derivedUnused, derivedShutdown, derivedPartners, derivedEvacuated),
		Outputs:  []string{"status.copied", fullForCopy, fieldEarly, fieldFirst, fieldLast, fieldSync, fieldRefused, fieldFailing, fieldDrops},
		Portable: []string{"status.copied", fieldEarly, fieldLast}, // a failover continues from one of these
		Timeout:  long,
		Next:     nextCopy,
		Do:       stephost.Do(copyAll),
	}, {
		Name:     "send",
		If:       []string{"moving", "sent"}, // the latter, to clear status.sent
		Requires: []string{StepHold},
		After:    []string{"schedule"},
		Reads:    reads("status.target", "images", "pods", "setbacks"),
		Outputs:  []string{"status.sent", fullForMove},
		Timeout:  long,
		Do:       stephost.Do(sendAhead),
	}, {
		Name:     "vacate",
		If:       []string{"moving"},
		Requires: []string{"send"},
		Reads:    []string{"status.machine", "running"},
		Timeout:  2 * time.Minute,
		Decide:   vacate,
	}, {
		Name:     "transfer",
		If:       []string{"moving"},
		Requires: []string{"vacate"},
		Reads:    reads("status.target"),
		Own:      "status.claims",
		Timeout:  long,
		Do:       stephost.Do(transfer),
	}}
	steps = append(steps, syncSteps()...)
	for i := range steps {
		steps[i].Where, steps[i].Retry = lifecycle.OnMachine, lifecycle.Retry{Base: 250 * time.Millisecond, Max: 15 * time.Second}
	}
	return lifecycle.Loop{Name: loopVolume, Steps: steps}
}

func input(in lifecycle.Inputs) host.Volume { return describe(in.Key, in.ID, in.Fields) }

func leased(f api.Fields) bool { return f.String("spec.onLoss") == lossFailover }

// Lease reports whether the step hold needs the volume's lease, and the last fencing number that it knows.
// Turning failover off needs the lease too, since the volume may have failed over already.
func Lease(reads api.Fields) (needed bool, known uint64) {
	return leased(reads) || reads.Bool("claim.leased"), uint64(reads.Int("claim.fence"))
}

// MaxLoss returns how old the copy of a volume with these fields may be for a failover.
func MaxLoss(f api.Fields) time.Duration {
	return 2*Every(f) + 15*time.Minute
}

func hold(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	args := host.Hold{Machine: in.Machine, From: in.Fields.String("next.from"), Silent: in.Fields.Time("status.silent")}
	args.MaxLoss, args.LastCopy = MaxLoss(in.Fields), in.Fields.Has(derivedFromLast)
	needed, _ := Lease(in.Fields)
	if needed {
		l, err := h.Leases().Await(ctx, in.ID)
		if err != nil {
			return nil, err
		}
		if leased(in.Fields) {
			args.Fence = int64(l.Fence)
		}
	}
	c, err := h.Volumes().Hold(ctx, toHold(in), args)
	if err != nil {
		return unreportedClaim(in, c, err), noteConversion(in, err)
	}
	out := claimFields(api.Child("status.claims", in.Machine), c)
	out["status.generation"] = api.Int(c.Generation)
	return out, nil
}

func copyAll(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	if in.Fields.Has(derivedPartners) {
		return syncCopy(ctx, h, in)
	}

	var copied, failed []string
	out := lifecycle.Outputs{}
	if !in.Previous.Has(fieldSyncState) { // a synchronous copy is of no use once sync is off
		maps.Copy(out, in.Previous)
	}
	for _, machine := range in.Fields.Strings("status.copies") {
		err := sendCopy(ctx, h, in, machine)
		noteRoom(out, fullForCopy, machine, err)
		if err != nil {
			failed = append(failed, err.Error())
		} else {
			copied = append(copied, machine)
		}
	}
	noteCopies(out, in, copied)
	if len(failed) > 0 {
		return nil, &lifecycle.Error{Code: api.StepFailed, Message: strings.Join(failed, "; "), Outputs: out}
	}

	// Fewer copies give the full machines another chance. If each success did, a group could alternate between two of them forever.
	if len(copied) > 0 && len(copied) < len(in.Previous.Strings("status.copied")) {
		delete(out, fullForCopy)
	}
	return out, nil
}

// roundsAhead is the number of rounds while the pods run. Each one sends the changes during the one before.
const roundsAhead = 3

func sendAhead(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	v, s := input(in), host.Send{To: in.Fields.String("status.target"), Purpose: host.SendAhead, Images: in.Fields.Strings("images")}
	s.Pods = append([]string{}, in.Fields.Strings("pods")...)
	if s.To == in.Machine || s.To == "" {
		return nil, nil
	}
	if in.Fields.Int("spec.copies") > 0 {
		s.Purpose = host.SendCopy // a failover may need the target's copy
	}
	out := lifecycle.Outputs{fullForMove: api.List(in.Previous.Strings(fullForMove)...)}
	for range roundsAhead {
		_, err := h.Volumes().Send(ctx, v, s)
		noteRoom(out, fullForMove, s.To, err)
		if err != nil {
			code := api.StepFailed
			if known, ok := errors.AsType[*api.Error](err); ok {
				code = known.Code
			}
			return nil, &lifecycle.Error{Code: code, Message: err.Error(), Outputs: out} // the pods return
		}
	}
	out["status.sent"] = api.List(s.To, v.Claim.Version(v.ID))
	return out, nil
}

func vacate(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	pods := in.Fields.Strings("running")
	if len(pods) == 0 {
		return nil, nil
	}

	wait := &lifecycle.Pending{Message: "the last round of the move waits until " + pods[0] + " has stopped"}
	for _, user := range v.Cluster().Users(in.Key) {
		wait.Patience = max(wait.Patience, maintenance.StopTime(v.Cluster(), user))
	}
	return nil, wait
}

func transfer(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	v := input(in)
	c, err := h.Volumes().Send(ctx, v, host.Send{To: in.Fields.String("status.target"), Purpose: host.SendLast})
	if c.Compare(v.Claim) > 0 { // by this attempt, or by one whose result was lost
		return claimFields(api.Child("status.claims", in.Machine), c), nil
	}
	return nil, err
}
