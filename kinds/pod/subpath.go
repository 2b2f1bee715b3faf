package pod

import (
	"io/fs"
	"strings"

	"starling.dev/starling/api"
)

var subpathFields = []api.Field{
	{Path: "spec.containers.*.mounts.*.subpath", Type: api.TypeString,
		Doc: "Mounts only this directory or file of the volume, as in app/uploads. " +
			"A missing directory is created with the mode and owner of the volume's top. " +
			"With Docker's defaults it must exist, unless fromImage is false. " +
			"The container does not start if a link on the way is absolute or leads out of the volume."},
}

// subpathRules checks the mount at a path.
func subpathRules(f api.Fields, mount string, add api.Report) {
	at := mount + ".subpath"
	switch name := f.String(at); {
	case !f.Has(at):
	case !fs.ValidPath(name) || name == "." || strings.Contains(name, "\x00"):
		add(at, "%q is not a path within the volume; write it as in app/uploads", name)
	case sourceOf(f, mount) != "":
		add(at, "a config or secret has no subpath; write file for one of its files")
	case f.Has(mount+".machine") || f.Has(mount+".share") || f.Has(mount+".tmpfs"):
		add(at, "only a volume has a subpath; for a share or a directory of the machine, append it to that path")
	}
}
