package oci

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	tasktypes "github.com/containerd/containerd/api/types/task"
	"github.com/containerd/errdefs"

	"starling.dev/starling/kinds/host"
)

// lastLines is the number of output lines that are reported with an exit.
const lastLines = 20

// settle records the result of an ended task and deletes the task. The caller holds the
// pod's lock. The order matters. The kernel's count of out-of-memory kills disappears with
// the cgroup. The result must be durable before its task is deleted. The log is complete
// only after that. seen is the exit from an event, or nil.
func (r *Runtime) settle(ctx context.Context, rec record, seen *exitLabel) (record, error) {
	if rec.Exit == nil && !rec.Stopping && rec.Suspended == nil {
		exit, err := r.ending(ctx, rec, seen)
		if err != nil {
			return rec, err
		}
		if exit != nil {
			text, err := json.Marshal(exit)
			if err != nil {
				return rec, fmt.Errorf("record the exit of container %s: %w", rec.ID, err)
			}
			if err := r.setLabels(ctx, rec.ID, map[string]string{labelExit: string(text)}); err != nil {
				return rec, err
			}
		}
		rec.Exit = exit
	}
	if err := r.deleteTask(ctx, rec); err != nil {
		return rec, err
	}
	rec.Phase = phaseNone
	r.tell(rec)
	return rec, nil
}

// ending returns how a task ended. If the shim died, the task no longer knows that, and
// ending returns seen, or lostCode if that is nil. It returns nil if the task is gone and
// never started.
func (r *Runtime) ending(ctx context.Context, rec record, seen *exitLabel) (*exitLabel, error) {
	process, err := awaitProcess(ctx, r, rec)
	switch {
	case err == nil && process.Status == tasktypes.Status_STOPPED:
		return r.exitLabel(ctx, rec, process.ExitStatus, process.ExitedAt.AsTime()), nil
	case err != nil && !errdefs.IsNotFound(err):
		return nil, err
	case rec.Started.IsZero():
		return nil, nil
	case seen != nil:
		return seen, nil
	}
	return &exitLabel{Code: lostCode, Lost: true, At: now()}, nil
}

// exitLabel returns an exit, and whether the container ran out of memory. A container that
// exits with code 0 has not failed, so it isn't reported as out of memory.
func (r *Runtime) exitLabel(ctx context.Context, rec record, code uint32, at time.Time) *exitLabel {
	exit := &exitLabel{Code: code, At: at}
	if code == 0 {
		return exit
	}
	kills, err := oomKills(rec.cgroup(r.cfg.Namespace))
	if err != nil {
		r.cfg.Logger.Debug("can't tell whether a container ran out of memory", "container", rec.ID, "error", err)
	}
	exit.Unleased = wasKilledUnleased(r.cfg.Namespace, rec.PodID, at)
	exit.Stalled = r.isStallKill(ctx, rec.ID, exit)
	exit.OOM = kills > 0 || exit.Stalled
	return exit
}

// tell posts a settled exit for the watcher.
func (r *Runtime) tell(rec record) {
	if rec.Exit == nil || rec.Stopping {
		return
	}
	lines, err := tailRun(r.logDir(rec.PodID, rec.Container), rec.Generation, lastLines)
	if err != nil {
		r.cfg.Logger.Debug("can't read the last output of a container", "container", rec.ID, "error", err)
	}
	r.board.post(rec.ID, host.Exit{
		PodID:     rec.PodID,
		Container: rec.Container,
		Code:      rec.Exit.Code,
		Lost:      rec.Exit.Lost,
		OOM:       rec.Exit.OOM,
		Stalled:   rec.Exit.Stalled,
		OverDisk:  rec.Exit.Disk,
		Unleased:  rec.Exit.Unleased,
		Memory:    rec.Given.Memory,
		Started:   rec.Started,
		At:        rec.Exit.At,
		LastLines: withFlaw(lines, rec),
	})
}
