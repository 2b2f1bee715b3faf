package pod

import (
	"io/fs"
	"maps"
	"regexp"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/host"
)

var attributeFields = []api.Field{
	{Path: "spec.containers.*.mounts.*.attributes", Type: api.TypeStrings,
		Computed: "0644 or 0755, and root, or in a volume the container's user",
		Doc: `Modes and owners of the files of a config or secret, as in "0600 1000:1000 key". ` +
			`"0755 0:0 spool/" adds a directory, and "0777 0:0 current -> v2" a link. ` +
			`"0750 999:999 ./" is the mount's own directory, also that of a new volume. ` +
			"An archive may list more in its file " + config.AttributesFile + ", in JSON."},
	{Path: "spec.containers.*.mounts.*.options", Type: api.TypeStrings,
		Doc: "Mount options. A tmpfs takes noexec, ro, mode=0700, uid=1000 and gid=1000. A share takes those of the kernel's client."},
}

// TmpfsOption matches the values of spec.containers.*.mounts.*.options.
var TmpfsOption = regexp.MustCompile(`^(noexec|ro|mode=0?[0-7]{3,4}|[ug]id=\d{1,9})$`)

// attributeRules checks the attributes and options of the mount at a path.
func attributeRules(f api.Fields, mount string, add api.Report) {
	for _, option := range f.Strings(mount + ".options") {
		if f.Has(mount + ".share") {
			break
		}
		if !f.Has(mount + ".tmpfs") {
			add(mount+".options", "only a tmpfs or a share has options")
		} else if !TmpfsOption.MatchString(option) {
			add(mount+".options", "%q is unknown; write noexec, ro, or as in mode=0700, uid=1000 and gid=1000", option)
		}
	}

	all, err := config.ParseAttributes(f.Strings(mount + ".attributes"))
	_, hasRoot := all["."]
	switch {
	case err != nil:
		add(mount+".attributes", "%v", err)
	case len(all) == 0:
	case f.Has(mount+".tmpfs") || f.Has(mount+".machine") || f.Has(mount+".share"):
		add(mount+".attributes", "only a config, a secret or a volume has attributes")
	case sourceOf(f, mount) == "" && (len(all) > 1 || !hasRoot):
		add(mount+".attributes", "without a config or secret, only the directory ./ has attributes")
	}
}

// ownVolumeRoot sets the mode and owners of the mount of a volume.
func ownVolumeRoot(c containerView, mount mountView, m *host.Mount) {
	all, _ := config.ParseAttributes(mount.Attributes()) // the spec is valid
	m.Exact, m.Root = len(all) > 0, all["."]

	if !m.Exact && mountSource(mount) == "" && hasDockerDefaults(c) {
		m.Root = dockerRoot
	}
}

// addFiles adds the values of a use to the content of a container, as the files of its mount.
func addFiles(content *host.Content, mount mountView, u use, values map[string]string) (err error) {
	var executable, lines []string
	if mount.Unpack() {
		if values, executable, err = config.Unpack(values); err != nil {
			return err
		}
		if lines, err = config.TakeAttributes(values); err != nil {
			return err
		}
	}

	packed, err := config.ParseAttributes(lines)
	if err != nil {
		return err
	}
	own, _ := config.ParseAttributes(mount.Attributes()) // the spec is valid
	maps.Copy(packed, own)
	if u.name != "" { // the machine would follow a link to the mounted file
		maps.DeleteFunc(packed, func(_ string, a host.Attributes) bool { return a.Mode.Type() == fs.ModeSymlink })
	}

	content.Mounts[u.mount] = values
	put(&content.Executable, u.mount, append(executable, mount.Executable()...))
	if len(packed) > 0 {
		put(&content.Attributes, u.mount, packed)
	}
	return nil
}
