package volume

import (
	"maps"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
)

// StepHold is the step that makes a machine the home. The volume's lease lasts until it is undone.
const StepHold = "hold"

// StepCopy is the step that brings the copies up to date.
const StepCopy = "copy"

const (
	stepLocate   = "locate"
	stepSchedule = "schedule"
	stepSpread   = "spread"
	stepLimit    = "limit"
	stepSend     = "send"
	stepVacate   = "vacate"
	stepTransfer = "transfer"
	stepCatchUp  = "catch-up"
	stepPrefetch = "prefetch"
	stepBackup   = "backup"
	stepTimely   = "timely"
)

// long limits the steps whose duration depends on the amount of data.
const long = 24 * time.Hour

// Kind returns the kind Volume.
func Kind(pods Pods) lifecycle.Kind {
	return lifecycle.Kind{
		Table: withImplicit(table),
		Targets: []lifecycle.Target{{
			Name: api.TargetReady, Goal: true,
			Requires: []string{
				StepHold, stepSchedule, stepSpread, stepLimit, stepSend, stepTransfer, StepCopy, stepCatchUp, stepPrefetch,
				stepBackup, stepTimely, stepInspect, stepOrphan,
			},
			Doc: "The data is where it should be, and so are its copies and backups.",
		}},
		Loops: []lifecycle.Loop{scheduler(pods), keeper(), backups()},
		Uses:  usesSecret,
		Vet:   vet,
		Derive: func(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
			flat := codec.Encode(derive(groupOf(c, pods, o), o))
			maps.Copy(flat, codec.Encode(orphanReads{Orphaned: isOrphaned(o, c)}))
			return flat
		},
		Implies:   expire,
		Explainer: explainer(pods),
		Admission: admission(),
	}
}

// scheduler chooses the machines.
func scheduler(pods Pods) lifecycle.Loop {
	room := []string{"Machine", "Pod", "members", selector.NamespaceKind}
	return lifecycle.Loop{
		Name: loopScheduler,
		Steps: []lifecycle.Step{{
			Name:    stepLocate,
			Reads:   codec.Paths[locateReads](),
			Outputs: codec.Paths[locateStatus](),
			Timeout: 5 * time.Second,
			Decide:  locateStep,

			Patience: func(api.Fields) time.Duration { return haltPatience },
		}, {
			Name:     stepSchedule,
			Requires: []string{stepLocate},
			Reads:    codec.Paths[scheduleReads](),
			Consults: room,
			Outputs:  codec.Paths[scheduleStatus](),
			Timeout:  5 * time.Second,
			Decide:   inGroup(pods, (*group).schedule),
		}, {
			Name:     stepSpread,
			If:       withCopies,
			Requires: []string{stepLocate},
			Reads:    codec.Paths[spreadReads](),
			Consults: room,
			Outputs:  codec.Paths[spreadStatus](),
			Timeout:  5 * time.Second,
			Decide:   inGroup(pods, (*group).spread),
		}, orphanStep()},
	}
}

// keeper holds, copies and moves the data.
func keeper() lifecycle.Loop {
	claims := codec.Paths[claimsStatus]()[0]
	steps := []lifecycle.Step{{
		Name:     StepHold,
		Requires: []string{stepLocate},
		Reads:    codec.Paths[holdReads](),
		Outputs:  codec.Paths[holdStatus](),
		Own:      claims,
		Portable: []string{"status.generation"},
		Timeout:  time.Hour,
		Every:    time.Minute,
		Do:       host.Do(hold),
		Undo:     host.Undo(release),
	}, {
		Name:     stepLimit,
		If:       []string{"spec.size"},
		Requires: []string{StepHold},
		Reads:    codec.Paths[dataReads](),
		Timeout:  time.Minute,
		Every:    10 * time.Second,
		Do:       host.Do(limit),
	}, {
		Name:     StepCopy,
		If:       withCopies,
		Requires: []string{StepHold},
		After:    []string{stepSpread},
		Reads:    codec.Paths[copyReads](),
		Outputs:  codec.Paths[copyStatus](),
		Portable: codec.Paths[portableCopies](),
		Timeout:  long,
		Next:     nextCopy,
		Do:       host.Do(copyAll),
	}, {
		Name:     stepSend,
		If:       whileMovingOrSent,
		Requires: []string{StepHold},
		After:    []string{stepSchedule},
		Reads:    codec.Paths[sendReads](),
		Outputs:  codec.Paths[sendStatus](),
		Timeout:  long,
		Do:       host.Do(sendAhead),
	}, {
		Name:     stepVacate,
		If:       whileMoving,
		Requires: []string{stepSend},
		Reads:    codec.Paths[vacateReads](),
		Timeout:  2 * time.Minute,
		Decide:   vacate,
	}, {
		Name:     stepTransfer,
		If:       whileMoving,
		Requires: []string{stepVacate},
		Reads:    codec.Paths[transferReads](),
		Own:      claims,
		Timeout:  long,
		Do:       host.Do(transfer),
	}, inspectStep()}
	steps = append(steps, syncSteps()...)
	for i := range steps {
		steps[i].Where, steps[i].Retry = lifecycle.OnMachine, lifecycle.Retry{Base: 250 * time.Millisecond, Max: 15 * time.Second}
	}
	return lifecycle.Loop{Name: loopVolume, Steps: steps}
}

func syncSteps() []lifecycle.Step {
	return []lifecycle.Step{{
		Name:     stepCatchUp,
		If:       withSync,
		Requires: []string{StepCopy},
		Reads:    codec.Paths[catchUpReads](),
		Timeout:  long,
		Decide:   awaitSync,
	}, {
		Name:     stepPrefetch,
		If:       withSync,
		Requires: []string{StepCopy},
		Reads:    codec.Paths[prefetchReads](),
		Timeout:  long,
		Every:    time.Hour,
		Do:       host.Do(prefetch),
	}}
}

// backups makes the backups, and notices when they are late.
func backups() lifecycle.Loop {
	return lifecycle.Loop{
		Name: loopBackup,
		Steps: []lifecycle.Step{{
			Name:     stepBackup,
			If:       []string{"spec.backup.to"},
			Requires: []string{StepHold},
			Where:    lifecycle.OnMachine,
			Reads:    codec.Paths[backupReads](),
			Outputs:  codec.Paths[backupStatus](),
			Timeout:  long,
			Retry:    lifecycle.Retry{Base: 10 * time.Second, Max: 30 * time.Minute},
			Next:     nextBackup,
			Do:       host.Do(backUp),

			FreshBackoff: true,
		}, {
			Name:    stepTimely,
			If:      codec.Paths[timelyReads](),
			Reads:   codec.Paths[timelyReads](),
			Timeout: 5 * time.Second,
			Decide:  reportMissed,
		}},
	}
}
