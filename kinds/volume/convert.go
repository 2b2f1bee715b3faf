package volume

import (
	"errors"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// Turning sync on or off puts the file system on another device, so the pods stop as for a restore. The step hold asks for that
// once the machine is ready. They start again when it has succeeded. A person's choice of the data in use founds a new pair, too.
// `peer volume convert` stops the pods in the same way.

// conversion stands for the ID of a restore in [DerivedRestore].
const conversion = "sync"

// IsConverting reports whether the pods have to stop for a conversion.
func (s State) IsConverting() bool { return s.Status.Has(fieldConverting) }

// mountedInConversion reports whether a pod has yet to stop for a conversion.
func mountedInConversion(s State, users []User) bool {
	hasMounts := func(u User) bool { return fields.PodStatus(u.Pod.Results["container"].Outputs).HasMounted() }
	return (s.Sync != s.Claim.Sync || s.IsConverting()) && slices.ContainsFunc(users, hasMounts)
}

// postponesConversion reports whether a conversion waits until the volumes of a group are on one machine. Their pods run no step before
// that, so they could not stop, and a volume that waits for them could not move.
func postponesConversion(s State, group []State) bool {
	isElsewhere := func(other State) bool { return other.Claim.Machine != "" && other.Home() != s.Home() }
	return s.Sync != s.Claim.Sync && s.Claim.Machine != "" && slices.ContainsFunc(group, isElsewhere)
}

// noteConversion adds [holdStatus.Converting] to an error of the step hold that asks for it.
func noteConversion(generation int64, err error) error {
	asks, ok := errors.AsType[*lifecycle.Error](err)
	if !ok || asks.Code != api.VolumeConverting {
		return err
	}
	out := codec.Encode(holdStatus{Converting: true, Generation: codec.Some(generation)})
	return &lifecycle.Error{Code: asks.Code, Message: asks.Message, Outputs: out}
}

// unreportedClaim returns the outputs of a failed step hold: the disk's claim, if the log lacks it. Otherwise the pods may not get to
// stop, and the disk takes each request of a person for outdated. A plain claim would let pods start without sync.
func unreportedClaim(machine string, inLog, onDisk host.Claim, err error) lifecycle.Outputs {
	asks, ok := errors.AsType[*lifecycle.Error](err)
	isConverting := ok && asks.Code == api.VolumeConverting
	if (!onDisk.Sync && !isConverting) || onDisk.Compare(inLog) <= 0 {
		return nil
	}
	return codec.Encode(claimOn(machine, onDisk))
}
