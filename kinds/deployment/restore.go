package deployment

import (
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

var fieldRestore, fieldHalted = volume.RestoreFields(LoopDeployment)

// halt replaces [decide] during a rollback with data. It deletes all pods, and then confirms that to the volumes. Unlike a stop at rest,
// it keeps the digests of the revisions.
func halt(s state) result {
	status := s.Last
	status.Slots, status.Next, status.HaltedFor = nil, nil, ""
	status.Ready, status.Updated = codec.Some(0), codec.Some(0)
	status.Proofs = codec.Some(proofs{}) // they were made with other data, and only the restored revision may run on this

	if !s.PodsLeft {
		id, message := s.Restore.Describe()
		status.HaltedFor = id
		return result{Status: status, Err: &lifecycle.Pending{Message: message}}
	}

	var children []lifecycle.Child
	for _, p := range s.Slots {
		children = append(children, lifecycle.Child{Key: s.podKey(p.Index), Slot: p.Index, Delete: true, Note: "data is being restored"})
	}
	return result{Children: children, Status: status, Err: &lifecycle.Pending{Message: volume.Stopping}}
}
