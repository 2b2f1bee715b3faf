package job

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

var fieldRestore, fieldHalted = volume.RestoreFields(loop)

// isHalted reports whether data is being restored, so that no run may be in progress.
func (d *decision) isHalted() bool { return d.in.Fields.Has(volume.DerivedRestore) }

// replaceForRestore ends the runs that have begun. The queued ones start after the restore.
func (d *decision) replaceForRestore() {
	for _, r := range d.runs {
		begun := r.state == Running || len(d.pods[r.name]) > 0
		if d.isHalted() && r.open() && begun {
			r.state, r.message = Replaced, "it was ended, because data was restored"
		}
	}
}

// confirmRestore tells the volumes once no pod can run. It returns the step's result during a restore, and otherwise nil.
func (d *decision) confirmRestore() error {
	id, message := volume.Halts(d.in.Fields)
	if id == "" {
		return nil
	}

	if slices.ContainsFunc(d.runs, func(r *run) bool { return d.has(r.name, podActive, podStuck, podLeaving) }) {
		return &lifecycle.Pending{Message: volume.Stopping}
	}
	d.out[fieldHalted.Path] = api.Str(id)
	return &lifecycle.Pending{Message: message}
}
