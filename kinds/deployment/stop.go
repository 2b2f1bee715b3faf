package deployment

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/pod"
)

// A deployment that is stopped or deleted remembers the digests of its revisions, and how they did. So a start runs the images from before,
// goes on with an unfinished trial, and can go back if an edit during the stop fails.

// keptOverStop returns the part of the status that outlasts the pods.
func keptOverStop(last status) status {
	kept := status{
		Suspended: true, Ties: last.Ties, Digests: last.Digests,
		Newest: last.Newest, Trial: last.Trial, FailedAt: last.FailedAt, Proofs: last.Proofs,
	}
	kept.Trial.Deadline = time.Time{} // the next pods get their own time
	return kept
}

// resumed returns the status with which a deployment decides. After an edit during a stop, all pods begin with the newest template, as a
// deployment's first ones do: a person may have stopped it to keep two revisions apart. pins are the current ones.
func resumed(last status, newest int64, pins []string) status {
	isEdited := last.Newest != newest || !slices.Equal(last.Trial.Pins, configPins(pins))
	if last.Suspended && isEdited {
		last.Proofs = codec.Optional[proofs]{}
	}
	return last
}

// Served returns the revision that a deployment's pods served with before its deletion, if that is not its newest one, or else 0. fields
// and outputs are its last ones. Pods with volumes may have run the newest revision unseen, so only their own way back counts for them.
func Served(newest uint64, fields, outputs api.Fields) uint64 {
	last := codec.Decode[status](outputs)
	if last.Newest != int64(newest) || last.Trial.ValuesOnly {
		return 0
	}

	isProven := last.Trial.succeeded() || last.Proofs.Value.has(last.Trial.ID.template())
	if last.Trial.failed() || (!isProven && !pod.HasVolumes(fields)) {
		return uint64(last.Trial.Passed)
	}
	return 0
}
