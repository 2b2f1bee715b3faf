package pod

import (
	"context"
	"errors"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// No spec shows the VOLUMEs of an image, so a pod starts with directories of its own for them, and reports that. Its image volume is
// then created on its machine, and adopts them under the running containers. From then on, the pod follows that volume like a declared
// one, unless it can do without the files of a lost machine. Rules that read only the spec, such as those of rollouts, don't see it.

// StepImageVolumes is the step that owns the directories for the VOLUMEs of a pod's images.
const StepImageVolumes = "image-volumes"

// FieldDisposable is the field by which a spec says that the files in the VOLUMEs of its images are not worth waiting for.
const FieldDisposable = "spec.disposable"

// fieldHasImageVolumes is [containerOutputs.HasImageVolumes].
const fieldHasImageVolumes = "status.loops." + LoopContainer + ".imageVolumes"

// imageVolumeName is the name that the image volume would have in spec.volumes.
const imageVolumeName = "image-volumes"

// ImageVolume returns the key of a pod's image volume, which need not exist. Only pods that stand alone or belong to a deployment
// can have one: each run of a job begins afresh.
func ImageVolume(pod api.Key, f api.Fields) (api.Key, bool) {
	if pod.Kind != table.Name || IsOneOff(f) {
		return api.Key{}, false
	}

	spec := fields.PodSpec(f)
	if (spec.Parent().HasObject() && !belongsToDeployment(f)) || slices.Contains(spec.Volumes().Keys(), imageVolumeName) {
		return api.Key{}, false
	}
	return ownVolume(pod, f, imageVolumeName), true
}

// imageVolumeOf returns a pod's image volume, if it has one. A person who applies a spec for it, as for backups, takes it over.
func imageVolumeOf(o *lifecycle.Object, c lifecycle.Cluster) (*lifecycle.Object, bool) {
	key, ok := ImageVolume(o.Key, o.Fields)
	if !ok {
		return nil, false
	}
	v, exists := c.Object(key)
	if !exists || v.Deleted {
		return nil, false
	}
	return v, !v.Fields.Has(volume.FieldOwner) || (volume.In(c, v).Implicit() && v.Fields.String(volume.FieldOwner) == Owner(o))
}

// usesImageVolume reports whether a pod's machine has given it the image volume with a key.
func usesImageVolume(o *lifecycle.Object, key api.Key) bool {
	r := o.Results["storage"]
	return r.Phase != lifecycle.PhaseUndone && r.Outputs.Has(api.Child("status.volumes", key.Name))
}

// neededImageVolume returns the image volume without which a pod must not run, if there is one. A pod misses one that was deleted
// under it, so that a rollback can bring it back.
func neededImageVolume(o *lifecycle.Object, c lifecycle.Cluster) (api.Key, bool) {
	if v, ok := imageVolumeOf(o, c); ok {
		return v.Key, !leavesBehind(o, v, c)
	}
	key, ok := ImageVolume(o.Key, o.Fields)
	return key, ok && usesImageVolume(o, key)
}

// WaitsForImageVolume reports whether a pod waits for the machine of its image volume, however long that is lost. It does so if it is
// the only replica, and has files there that are not disposable, or if a person has taken the volume over.
func WaitsForImageVolume(o *lifecycle.Object, c lifecycle.Cluster) bool {
	v, ok := imageVolumeOf(o, c)
	switch {
	case !ok:
		return false
	case !volume.In(c, v).Implicit():
		return true
	case volume.IsEmpty(v):
		return false
	}

	parent, ok := deploymentOf(o, c)
	if !ok {
		return !o.Fields.Bool(FieldDisposable)
	}

	place := fields.PodSpecParent(o.Fields)
	isSingle := place.Slot() == 0 && !place.HasMachine() && replicasOf(parent) <= 1
	return isSingle && !parent.Fields.Bool(FieldDisposable) // no rollout may reach a pod that waits
}

// explainingImageVolume makes an explainer say so if a pod on a silent machine waits for its image volume.
func explainingImageVolume(e lifecycle.Explainer) lifecycle.Explainer {
	otherCause := e.Cause
	e.Cause = func(s *lifecycle.Scene, of lifecycle.Subject, step lifecycle.StepState, f finding.Finding) finding.Finding {
		v, ok := imageVolumeOf(of.Object, s.Cluster)
		if of.Eval.Silent == "" || !ok || !WaitsForImageVolume(of.Object, s.Cluster) {
			return otherCause(s, of, step, f)
		}

		f.Sentence += "; it stays with the files in the VOLUME of its image"
		f.Remedy = finding.Advise("Bring %s back. If it is lost, `peer why %s` says how to continue.", of.Eval.Silent, v.Key)
		if volume.In(s.Cluster, v).Implicit() {
			f.Remedy.Text += " To go on without those files, write disposable: true in the spec, or x-disposable: true in Compose."
		}
		return f
	}
	return e
}

// IsExpendable reports whether a volume is the image volume of pods that would go on without it after the loss of its machine.
func IsExpendable(v *lifecycle.Object, c lifecycle.Cluster) bool {
	if !volume.In(c, v).Implicit() {
		return false
	}
	users := c.Users(v.Key)
	return len(users) > 0 && !slices.ContainsFunc(users, func(o *lifecycle.Object) bool {
		own, _ := ImageVolume(o.Key, o.Fields)
		return own != v.Key || WaitsForImageVolume(o, c)
	})
}

func replicasOf(deployment *lifecycle.Object) int64 {
	return fields.DeploymentStatus(deployment.Results["pods"].Outputs).Replicas()
}

// leavesBehind reports whether a pod goes on without its image volume v. It does so when it would leave that volume's machine without it.
func leavesBehind(o, v *lifecycle.Object, c lifecycle.Cluster) bool {
	home := volume.In(c, v).Home()
	if (c.Belongs(home) && c.Member(home).Alive) || WaitsForImageVolume(o, c) {
		return false
	}

	hasFailedOver := slices.ContainsFunc(Volumes(o.Key, o.Fields), func(n lifecycle.Need) bool {
		other, ok := c.Object(n.Key)
		return ok && volume.In(c, other).Claim.Leased && volume.In(c, other).Home() != home
	})
	if !c.Belongs(home) || hasFailedOver {
		return true
	}
	staysThere := machineOf(o) == home && WaitsForMachine(o.Fields)
	return !staysThere && hasBeenSilent(o, home, c)
}

// groupedImageVolume returns the image volume that has to be with a pod's other volumes, if there is one. An expendable one does not
// hold up their failover.
func groupedImageVolume(o *lifecycle.Object, c lifecycle.Cluster) (api.Key, bool) {
	v, ok := imageVolumeOf(o, c)
	if !ok {
		return api.Key{}, false
	}

	home := volume.In(c, v).Home()
	m, exists := c.Follow(api.Key{Kind: "Machine", Name: home})
	isUp := exists && c.Member(home).Alive && maintenance.ShutdownOf(m).ID == 0
	return v.Key, isUp || WaitsForImageVolume(o, c)
}

// provideImageVolume implements [lifecycle.Kind.Implies]. It creates a pod's image volume, and empties one that the pod has left behind.
// The lost machine sets its files aside if it returns.
func provideImageVolume(o *lifecycle.Object, c lifecycle.Cluster) (lifecycle.Implied, bool) {
	key, ok := ImageVolume(o.Key, o.Fields)
	machine := machineOf(o)
	if !ok || machine == "" {
		return lifecycle.Implied{}, false
	}
	edit := lifecycle.Implied{Key: key, Loop: LoopVolume}

	if v, ok := imageVolumeOf(o, c); ok {
		s := volume.In(c, v)
		edit.Fields = api.Fields{volume.FieldRequest: s.Ask(volume.Request{Machine: machine, From: host.FromEmpty})}
		edit.Note = o.Key.String() + " has left a lost machine"
		return edit, machine != s.Home() && c.Member(machine).Alive && leavesBehind(o, v, c)
	}

	if other, exists := c.Object(key); (exists && !other.Deleted) || usesImageVolume(o, key) {
		return lifecycle.Implied{}, false
	}
	edit.Fields, edit.Note = volume.NewImplicit(Owner(o), machine), "an image of "+o.Key.String()+" has a VOLUME"
	return edit, hasImageDirectories(o, machine) && isReplica(o, c) && knowsImageVolumes(c)
}

// mayHaveImageDirectories reports whether any machine has made directories for the VOLUMEs of a pod's images, or has looked for them.
func mayHaveImageDirectories(o *lifecycle.Object) bool {
	return o.Results["container"].Outputs.Bool(fieldHasImageVolumes) || o.Results[StepImageVolumes].Phase != lifecycle.PhaseNever
}

// hasImageDirectories reports whether a pod's machine has made directories for the VOLUMEs of its images.
func hasImageDirectories(o *lifecycle.Object, machine string) bool {
	started, found := o.Results["container"], o.Results[StepImageVolumes]
	return (started.Executor == machine && started.Outputs.Bool(fieldHasImageVolumes)) ||
		(found.Executor == machine && codec.Decode[imageVolumesOutputs](found.Outputs).Found)
}

// isReplica reports whether a pod stands alone, or is one of a deployment that is no additional pod.
func isReplica(o *lifecycle.Object, c lifecycle.Cluster) bool {
	place := fields.PodSpecParent(o.Fields)
	if !place.HasObject() {
		return true
	}
	parent, ok := deploymentOf(o, c)
	return ok && (place.HasMachine() || place.Slot() < max(replicasOf(parent), 1))
}

// knowsImageVolumes reports whether all peers know image volumes. The caller is evaluated again at each change of a machine.
func knowsImageVolumes(c lifecycle.Cluster) bool {
	c.Follow(api.Key{Kind: "Machine"})
	return level.Behind(c, level.Retention) == ""
}

// heldImageVolume is a pod's image volume while its machine holds that, even if the pod has finished. Otherwise it is zero.
type heldImageVolume struct {
	Name    string `path:"imageVolume.name"`
	Version string `path:"imageVolume.version"`
}

func deriveImageVolume(o *lifecycle.Object, c lifecycle.Cluster) heldImageVolume {
	v, ok := imageVolumeOf(o, c)
	if !ok {
		return heldImageVolume{}
	}
	s := volume.In(c, v)
	if !s.Held() || s.Claim.Machine != machineOf(o) {
		return heldImageVolume{}
	}
	return heldImageVolume{Name: v.Key.Name, Version: s.Version()}
}

// imageVolumesReads are the fields that the step image-volumes reads.
type imageVolumesReads struct {
	Machine string `path:"status.machine"`
	forImageVolumes
	heldImageVolume
}

type imageVolumesOutputs struct {
	// Found is true if the directories existed before the step, as those of a pod that is stopped or has finished.
	Found bool `path:"status.loops.volume.found"`
}

// imageVolumes puts the directories for the VOLUMEs of a pod's images into its image volume. The runtime creates them with the
// containers. Those of a pod without that volume are removed when it leaves its machine.
func imageVolumes() lifecycle.Step {
	return lifecycle.Step{
		Name:       StepImageVolumes,
		If:         codec.Paths[forImageVolumes](),
		Requires:   []string{"admit"},
		RequiredBy: []string{"storage"},
		Where:      lifecycle.OnMachine,
		Reads:      codec.Paths[imageVolumesReads](),
		Outputs:    codec.Paths[imageVolumesOutputs](),
		Timeout:    time.Hour, // another file system takes a copy
		Do:         host.Do(keepImageVolumes),
		Undo: host.Undo(func(_ context.Context, h host.Host, in lifecycle.Inputs) error {
			return h.RemoveImageVolumes(in.ID)
		}),
	}
}

func keepImageVolumes(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	held := codec.Decode[heldImageVolume](in.Fields)
	if held.Name == "" {
		return codec.Encode(imageVolumesOutputs{Found: h.HasImageVolumes(in.ID)}), nil
	}

	user := in.ID + "-" + StepImageVolumes // the step container has the pod's own use
	dir, err := h.Volumes().Use(ctx, user, volume.Key(in.Key.Namespace, held.Name), held.Version)
	if err != nil {
		return nil, err
	}
	err = h.KeepImageVolumes(ctx, in.ID, dir)
	return nil, errors.Join(err, h.Volumes().Release(user, nil))
}
