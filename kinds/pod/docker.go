package pod

import (
	"io/fs"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/level"
)

// DefaultsDocker is the value of spec.containers.*.defaults.
const DefaultsDocker = "docker"

const fieldDefaults = "spec.containers.*.defaults"

var dockerFields = []api.Field{
	{Path: fieldDefaults, Type: api.TypeString, Enum: []string{DefaultsDocker},
		Doc: "With docker, the container gets Docker's defaults. Its soft limit of open files is the hard one, up to 1048576. " +
			"A new volume has the mode and owner of the image's directory, or else 0755 and root. " +
			"A user that is given with a group gets no others from the image. " +
			"The file /.dockerenv exists, and /etc/hosts also has the first label of the host name."},
	{Path: FieldDisposable, Type: api.TypeBool, Computed: "false", Since: level.Retention,
		Doc: "Whether the pod may go on without the files in the VOLUMEs of its images when its machine is lost, as one of several " +
			"replicas does. Otherwise a single replica waits for that machine, whatever its onLoss. New files take up to 2s to count. " +
			"A machine that returns sets the files aside. It has no effect on the volumes that a spec names."},
	{Path: fieldImagePort, Type: api.TypeString,
		Doc: "A name for the lowest TCP port of the image's EXPOSE. A Service's port of this name leads there."},
	{Path: "spec.containers.*.skipEntrypoint", Type: api.TypeBool, Computed: "false",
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
