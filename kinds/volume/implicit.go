package volume

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
)

// An implicit volume keeps the VOLUMEs of a pod's images; see kinds/pod/imagevolume.go. It differs from others in two ways: its home
// reports whether it has files, and it is deleted a day after its owner.

// FieldImplicit marks a volume that no spec declares.
const FieldImplicit = "spec.implicit"

const (
	stepInspect = "inspect"
	stepOrphan  = "orphan"
)

// withImplicit returns the table of volumes with [FieldImplicit].
func withImplicit(t api.Table) api.Table {
	t.Fields = append(slices.Clip(t.Fields), api.Field{
		Path: FieldImplicit, Type: api.TypeBool, Computed: "false", Since: level.Retention,
		Doc: "Marks the volume that keeps the VOLUMEs of a pod's images. Without a size, it does not count against a quota. " +
			"It is deleted once its owner has been gone for 24h, and nothing mounts it. A spec that you apply for it ends both.",
	})
	return t
}

// Implicit reports whether the volume keeps the VOLUMEs of a pod's images.
func (s State) Implicit() bool { return s.Fields.Bool(FieldImplicit) }

// IsEmpty reports whether the home of an implicit volume has found no file in it at its last look.
func IsEmpty(o *lifecycle.Object) bool {
	return codec.Decode[inspectStatus](o.Results[stepInspect].Outputs).Empty
}

// WithImageFiles returns the implicit volumes of a workload that may have files.
func WithImageFiles(c lifecycle.Cluster, owner api.Key) (list []*lifecycle.Object) {
	for _, o := range c.Objects(table.Name) {
		if !o.Deleted && o.Fields.Bool(FieldImplicit) && o.Fields.String(FieldOwner) == owner.String() && !IsEmpty(o) {
			list = append(list, o)
		}
	}
	return list
}

// NewImplicit returns the fields of a new implicit volume on a machine.
func NewImplicit(owner, machine string) api.Fields {
	return api.Fields{
		FieldImplicit: api.Bool(true), FieldOwner: api.Str(owner),
		FieldRequest: State{}.Ask(Request{Machine: machine, From: host.FromEmpty}),
	}
}

// fileFinder is the part of [host.Volumes] that tells whether a volume has a regular file.
type fileFinder interface {
	HasFiles(host.Volume) (bool, error)
}

type inspectStatus struct {
	Empty bool `path:"status.loops.volume.empty"`
}

// inspectStep returns the step that looks for files. It hurries while there are none, since the loss of the home would leave the
// first ones behind.
func inspectStep() lifecycle.Step {
	return lifecycle.Step{
		Name:     stepInspect,
		If:       []string{FieldImplicit},
		Requires: []string{StepHold},
		Reads:    codec.Paths[diskReads](),
		Outputs:  codec.Paths[inspectStatus](),
		Timeout:  time.Minute,
		Next: func(f api.Fields, last time.Time) time.Time {
			if codec.Decode[inspectStatus](f).Empty {
				return last.Add(2 * time.Second)
			}
			return last.Add(time.Minute)
		},
		Do: host.Do(func(_ context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
			disk, ok := h.Volumes().(fileFinder)
			if !ok {
				return nil, nil // the volume may have files
			}

			hasFiles, err := disk.HasFiles(codec.Decode[diskReads](in.Fields).volume(in))
			if err != nil {
				return nil, err
			}
			return codec.Encode(inspectStatus{Empty: !hasFiles}), nil
		}),
	}
}

type orphanReads struct {
	// Orphaned is true if the volume is implicit, its owner is gone, and nothing needs it.
	Orphaned bool `path:"orphaned"`
}

type orphanStatus struct {
	Since time.Time `path:"status.loops.scheduler.orphaned"`
}

// orphanStep returns the step that notes when a volume has lost its owner.
func orphanStep() lifecycle.Step {
	return lifecycle.Step{
		Name:    stepOrphan,
		If:      []string{FieldImplicit},
		Reads:   codec.Paths[orphanReads](),
		Outputs: codec.Paths[orphanStatus](),
		Timeout: 5 * time.Second,
		Decide: func(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
			if !codec.Decode[orphanReads](in.Fields).Orphaned {
				return nil, nil
			}
			return codec.Encode(orphanStatus{Since: v.Now()}), nil
		},
	}
}

// owners parses the keys of the objects that can own an implicit volume.
var owners = api.NewCatalog(nil,
	api.Table{Name: "Deployment", Plural: "deployments", Namespaced: true}, api.Table{Name: "Pod", Plural: "pods", Namespaced: true})

func isOrphaned(o *lifecycle.Object, c lifecycle.Cluster) bool {
	if !o.Fields.Bool(FieldImplicit) {
		return false
	}
	key, err := owners.ParseKey(fields.VolumeSpec(o.Fields).Owner())
	if err != nil {
		return false
	}

	owner, exists := c.Object(key)
	return (!exists || owner.Deleted) && len(c.Users(o.Key)) == 0
}

// expire implements [lifecycle.Kind.Implies]. It deletes a volume that has been orphaned for a day. Until then, an apply or a rollback
// of the owner finds it in place.
func expire(o *lifecycle.Object, c lifecycle.Cluster) (lifecycle.Implied, bool) {
	if !isOrphaned(o, c) || !c.Done(o, stepOrphan) {
		return lifecycle.Implied{}, false
	}
	since := codec.Decode[orphanStatus](o.Results[stepOrphan].Outputs).Since
	if since.IsZero() {
		return lifecycle.Implied{}, false
	}

	if due := since.Add(Kept); c.Now().Before(due) {
		c.WakeAt(due)
		return lifecycle.Implied{}, false
	}
	return lifecycle.Implied{Key: o.Key, Delete: true, Loop: loopVolume, Note: "its owner was deleted a day ago"}, true
}
