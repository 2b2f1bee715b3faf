package pod

import (
	"context"
	"io/fs"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// DefaultsDocker is the value of spec.containers.*.defaults.
const DefaultsDocker = "docker"

// StepImageVolumes is the step that owns the directories for the VOLUMEs of a pod's images.
const StepImageVolumes = "image-volumes"

const fieldDefaults = "spec.containers.*.defaults"

var dockerFields = []api.Field{
	{Path: fieldDefaults, Type: api.TypeString, Enum: []string{DefaultsDocker}, Since: features.Docker,
		Doc: "With docker, the container gets Docker's defaults. Its soft limit of open files is the hard one, up to 1048576. " +
			"A new volume has the mode and owner of the image's directory, or else 0755 and root. " +
			"Each VOLUME of the image that has no mount lasts as long as the pod stays on its machine. " +
			"The file /.dockerenv exists, and /etc/hosts also has the first label of the host name."},
	{Path: fieldImagePort, Type: api.TypeString, Since: features.Docker,
		Doc: "A name for the lowest TCP port of the image's EXPOSE. A Service's port of this name leads there."},
	{Path: "spec.containers.*.skipEntrypoint", Type: api.TypeBool, Computed: "false", Since: features.Docker,
		Doc: "Whether args, or else the image's default arguments, run without the image's entrypoint."},
}

// dockerRoot describes the root of a new volume in Docker.
var dockerRoot = host.Attributes{Mode: fs.ModeDir | 0o755}

func hasDockerDefaults(c containerView) bool { return c.Defaults() == DefaultsDocker }

// usesDockerDefaults reports whether any container of a spec has Docker's defaults.
func usesDockerDefaults(spec api.Fields) bool {
	has := func(container string) bool { return hasDockerDefaults(containersOf(spec).Get(container)) }
	return mentions(spec, ".defaults") && slices.ContainsFunc(containersOf(spec).Keys(), has)
}

// imageVolumesReads are the fields that the step image-volumes reads.
type imageVolumesReads struct {
	Machine string `path:"status.machine"`
	forImageVolumes
}

// imageVolumes removes the directories for the VOLUMEs of a pod's images when the pod leaves its machine. The runtime
// creates them with the containers. A stopped pod keeps them, because it keeps its storage.
func imageVolumes() lifecycle.Step {
	return lifecycle.Step{
		Name:       StepImageVolumes,
		If:         codec.Paths[forImageVolumes](),
		Requires:   []string{"admit"},
		RequiredBy: []string{"storage"},
		Where:      lifecycle.OnMachine,
		Reads:      codec.Paths[imageVolumesReads](),
		Timeout:    10 * time.Minute,
		Do: stephost.Do(func(context.Context, stephost.Host, lifecycle.Inputs) (lifecycle.Outputs, error) {
			return lifecycle.Outputs{}, nil
		}),
		Undo: stephost.Undo(func(_ context.Context, h stephost.Host, in lifecycle.Inputs) error {
			return h.RemoveImageVolumes(in.ID)
		}),
	}
}
