package volume

import (
	"maps"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

const (
	// maxRaise bounds how far the numbers of a member's claim may exceed those of earlier claims, so that a later one can replace it.
	maxRaise = 1 << 20
	// maxFenceRaise does the same for the fencing number, whose upper 32 bits count the changes of the voters.
	maxFenceRaise = maxRaise << 32
	// maxNote bounds the note of a member's claim, in bytes. A manager copies the claim when the volume leaves.
	maxNote = 1 << 10
)

// vet implements [lifecycle.Kind.Vet]. It refuses a member's claim that no later one could replace, or that is synchronous.
func vet(r lifecycle.Report) bool {
	reported := fields.VolumeStatus(r.Outputs).Claims()
	if reported.Len() == 0 {
		return true
	}
	claim := readClaim(reported.Get(r.Machine))
	clear(r.Outputs)
	maps.Copy(r.Outputs, codec.Encode(claimOn(r.Machine, claim)))

	var highest, highestFence int64
	for _, attested := range fields.VolumeStatus(r.Attested).Claims().All() {
		c := readClaim(attested)
		highest = max(highest, c.Term, c.Generation, c.Change)
		highestFence = max(highestFence, c.Fence)
	}
	if claim.Fence < 0 || claim.Fence-highestFence > maxFenceRaise {
		return false
	}

	replaceable := max(claim.Term, claim.Generation, claim.Change) <= highest+maxRaise
	return replaceable && !claim.Sync && len(claim.Note) <= maxNote && api.CheckName(claim.Machine) == nil
}
