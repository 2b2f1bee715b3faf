package volume

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// State is a volume as the log has it.
type State struct {
	host.Volume
	Fields, Status api.Fields
	// Request is zero unless one is pending.
	Request     Request
	dataMissing bool     // the home does not find the data, and no other was chosen
	tried       []string // the machines that could not continue from their copies
}

// Request asks a machine to become the home. With From, it continues from data of its own; see [host.Hold].
type Request struct{ Machine, From string }

// Of returns the state of a volume.
func Of(o *lifecycle.Object) State {
	s := Read(o.Key, o.ID, o.Fields, o.Status())
	s.dataMissing = o.Results[StepHold].Code == api.VolumeLost && s.Request.From == ""
	s.tried = s.status().Tried()
	if r := o.Results[StepHold]; (r.Code == api.VolumeLost || r.Code == api.StepFailed) && !slices.Contains(s.tried, r.Executor) {
		s.tried = append(s.tried, r.Executor)
	}
	return s
}

// Failed reports whether the home has found that the volume's file system has stopped.
func Failed(o *lifecycle.Object) bool { return o.Results[stepLimit].Code == api.VolumeFailed }

// In is like Of, and caches the state.
func In(c lifecycle.Cluster, o *lifecycle.Object) State {
	return c.Cached(o, func() any { return Of(o) }).(State)
}

// Read returns the state of the volume with these fields.
func Read(key api.Key, id string, flat, status api.Fields) State {
	spec := fields.VolumeSpec(flat)
	s := State{Fields: flat, Status: status, Volume: host.Volume{
		Key: key, ID: id, Size: spec.Size(), Live: spec.HasSnapshot() && !spec.Snapshot(), Sync: spec.Sync(),
		Claim: codec.Decode[newestClaim](flat).Claim.parse(), // zero unless these are the reads of a step
	}}
	for _, published := range s.status().Claims().All() {
		if c := readClaim(published); c.Compare(s.Claim) > 0 {
			s.Claim = c
		}
	}
	if r := fields.VolumeLifecycle(flat).Request(); len(r) == 3 && r[1] == s.Version() {
		s.Request = Request{r[0], r[2]}
	}
	return s
}

func (s State) spec() fields.VolumeSpec     { return fields.VolumeSpec(s.Fields) }
func (s State) status() fields.VolumeStatus { return fields.VolumeStatus(s.Status) }

// syncStatus is stale unless the claim is synchronous.
func (s State) syncStatus() fields.VolumeStatusLoopsVolumeSync {
	return s.status().Loops().Volume().Sync()
}

// Version identifies the current data.
func (s State) Version() string { return s.Claim.Version(s.ID) }

// Ask returns the value of [FieldRequest] for a request. It expires when the data moves or is replaced.
func (s State) Ask(r Request) string { return api.List(r.Machine, s.Version(), r.From) }

// Held reports whether the home has confirmed that it has the data. A claim with a round is one that the old home has made for it.
func (s State) Held() bool { return s.Claim.Machine != "" && s.Claim.Round == 0 }

// Home returns the machine that has the data, or that a person has chosen to replace it.
func (s State) Home() string {
	if s.Request.From != "" {
		return s.Request.Machine
	}
	return s.Claim.Machine
}

// formerHome returns the home before the present one, or "".
func (s State) formerHome() (home string) {
	var newest host.Claim
	for machine, published := range s.status().Claims().All() {
		c := readClaim(published)
		if machine != s.Home() && c.Compare(newest) > 0 {
			newest, home = c, machine
		}
	}
	return home
}

// Target returns the machine that should have the data.
func (s State) Target() string { return cmp.Or(s.status().Target(), s.Home()) }

// Destination returns the machine for the pods: the home, or the target once only the last round of a move remains.
func (s State) Destination() string {
	if s.Request.From == "" && s.Status["status.sent"] == api.List(s.Target(), s.Version()) {
		return s.Target()
	}
	return s.Home()
}

// Unsent returns the volumes with o's home and target whose step send has failed. If a pod uses both, o waits for them.
func Unsent(o *lifecycle.Object, all []*lifecycle.Object) (keys []api.Key) {
	s := Of(o)
	for _, other := range all {
		hasFailed := other.Results[stepSend].Phase == lifecycle.PhaseFailed
		if hasFailed && s.Target() != s.Home() && Of(other).Home() == s.Home() && Of(other).Target() == s.Target() {
			keys = append(keys, other.Key)
		}
	}
	return keys
}

// Wants reports whether a machine should have the data or a copy.
func (s State) Wants(machine string) bool {
	return machine == s.Home() || machine == s.Target() || slices.Contains(s.assigned(), machine) || slices.Contains(s.copied(), machine)
}

// Receives reports whether a machine should accept data from the home. Unlike [State.Wants], it rests only on the choices of managers.
func (s State) Receives(machine string) bool {
	return machine == s.status().Target() || slices.Contains(s.assigned(), machine)
}

// keepsCopies reports whether the steps for copies run. Otherwise their outputs are stale.
func (s State) keepsCopies() bool { return s.spec().Copies() != 0 || s.Claim.Sync }

// assigned returns the machines that should have a copy.
func (s State) assigned() []string {
	if !s.keepsCopies() {
		return nil
	}
	return s.status().Copies()
}

// copied returns the machines that have the newest copy.
func (s State) copied() []string {
	if !s.keepsCopies() {
		return nil
	}
	return s.status().Copied()
}

// moveSources returns the machine from which the volume has moved, while that has the newest copy.
func (s State) moveSources() (list []string) {
	if s.Held() && !slices.Contains(s.copied(), s.Claim.Machine) {
		return nil
	}
	for machine, published := range s.status().Claims().All() {
		if c := readClaim(published); c.Round != 0 && c.Version(s.ID) == s.Version() {
			list = append(list, machine)
		}
	}
	return list
}

// Revive returns the request by which a new volume gets the data of this deleted one.
func (s State) Revive() Request {
	if s.Claim.Machine == "" {
		return s.Request
	}
	return Request{s.Claim.Machine, host.FromDeleted + s.ID}
}

// Revives returns the ID of the deleted volume whose data a value of [FieldRequest] asks for, if it does.
func Revives(request string) (id string, ok bool) {
	parts := fields.VolumeLifecycle{FieldRequest: request}.Request()
	if len(parts) != 3 {
		return "", false
	}
	return strings.CutPrefix(parts[2], host.FromDeleted)
}
