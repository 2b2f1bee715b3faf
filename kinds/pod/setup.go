package pod

import (
	"path"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/lifecycle"
)

// Setup holds the parts of a container's spec that the checks of its machine name as causes.
type Setup struct {
	ReadOnlyRoot bool
	// HostNetwork says that it uses the machine's network namespace.
	HostNetwork bool
	Mounts      []Mount
	// Env has the variables by name.
	Env map[string]Variable
	// HasCommand and HasArgs say that the spec sets these fields.
	HasCommand, HasArgs bool
	// CommandLine has the words of both, separated by spaces.
	CommandLine string
	// Signal is the one that it gets when a mounted config or secret changes, or "".
	Signal string
	// ExtraHosts has the addresses of the pod's spec.extraHosts, by name.
	ExtraHosts map[string][]string
	// Nameservers has the addresses of its spec.network.nameservers.
	Nameservers []string
	// Others has the names of the pod's other containers.
	Others []string
	// OtherTmpfs has the paths at which those mount a tmpfs, each with the name of one such container.
	OtherTmpfs map[string]string
	// Data names the values of its configs and secrets on the machine. Its version is empty if it uses none.
	Data host.DataID
}

// MountType says where the files of a mount come from.
type MountType int

// The types of mounts.
const (
	MountVolume  MountType = iota
	MountValues            // a config or a secret, which is always read-only
	MountTmpfs             // memory
	MountMachine           // a path of the machine
	MountShare             // a directory of a file server
)

// Mount is one mount of a container.
type Mount struct {
	// Field is the mount's path in the spec, and Path its path in the container.
	Field, Path string
	// Name is its name in the spec, and File the only file of a config or secret that it has, or "".
	Name, File string
	Type       MountType
	// Source is the path on the machine, if the type is MountMachine.
	Source string
	// Secret says that its files come from a secret.
	Secret bool
	// ReadOnly is the value of its field readonly.
	ReadOnly bool
}

// Variable is an environment variable as the spec has it.
type Variable struct {
	// Text is its value without the references.
	Text string
	// Sources lists the values that it refers to, each as in "the value token of secret/api".
	Sources []string
}

// SetupOf returns the setup of a pod's container.
func SetupOf(o *lifecycle.Object, container string) Setup {
	f, at := o.Fields, api.Child("spec.containers", container)
	s := Setup{
		ReadOnlyRoot: f.Bool(at + ".security.readonly"), HostNetwork: shares(f, "network"), Env: map[string]Variable{},
		Data:       dataID(o.ID, o.Results["data"].Outputs, container),
		HasCommand: f.Has(at + ".command"), HasArgs: f.Has(at + ".args"), ExtraHosts: map[string][]string{},
		Nameservers: f.Strings("spec.network.nameservers"),
		CommandLine: strings.Join(CommandWords(f, container), " "),
	}

	if how := onChange(f, container); how != ChangeRestart && how != ChangeNone {
		s.Signal = how
	}
	s.Others = slices.DeleteFunc(f.Keys("spec.containers"), func(name string) bool { return name == container })
	s.OtherTmpfs = tmpfsPaths(f, s.Others)
	for _, name := range f.Keys("spec.extraHosts") {
		s.ExtraHosts[name] = f.Strings(api.Child("spec.extraHosts", name))
	}
	for _, name := range f.Keys(at + ".mounts") {
		field := api.Child(at+".mounts", name)
		s.Mounts = append(s.Mounts, Mount{
			Field: field, Path: path.Clean(f.String(field + ".path")), Type: mountType(f, field), Name: name, File: f.String(field + ".file"),
			Source: f.String(field + ".machine"), ReadOnly: f.Bool(field + ".readonly"), Secret: f.Has(field + ".secret"),
		})
	}
	for name, text := range f.Map(at + ".env") {
		var v Variable
		v.Text = expand(text, func(u use) string {
			v.Sources = append(v.Sources, "the value "+u.name+" of "+u.key(o.Key.Namespace).String())
			return ""
		})
		s.Env[name] = v
	}
	return s
}

// CommandWords returns the command and the arguments that a spec gives a container.
func CommandWords(spec api.Fields, container string) []string {
	at := api.Child("spec.containers", container)
	return slices.Concat(spec.Strings(at+".command"), spec.Strings(at+".args"))
}

func tmpfsPaths(f api.Fields, containers []string) map[string]string {
	paths := map[string]string{}
	for _, container := range containers {
		mounts := api.Child("spec.containers", container) + ".mounts"
		for _, name := range f.Keys(mounts) {
			if field := api.Child(mounts, name); f.Has(field + ".tmpfs") {
				paths[path.Clean(f.String(field+".path"))] = container
			}
		}
	}
	return paths
}

func mountType(f api.Fields, mount string) MountType {
	switch {
	case f.Has(mount + ".tmpfs"):
		return MountTmpfs
	case f.Has(mount + ".machine"):
		return MountMachine
	case f.Has(mount + ".share"):
		return MountShare
	case sourceOf(f, mount) != "" && !f.Has(mount+".volume"):
		return MountValues
	}
	return MountVolume
}

// MountOf returns the innermost mount that has a file, or false if the file is in the container's root file system.
func (s Setup) MountOf(file string) (found Mount, ok bool) {
	for _, m := range s.Mounts {
		if strings.HasPrefix(file+"/", m.Path+"/") && len(m.Path) > len(found.Path) {
			found, ok = m, true
		}
	}
	return found, ok
}

// IsBelowShare reports whether the way to a path leads through a share. Looking at it blocks while that share's server is down.
func (s Setup) IsBelowShare(file string) bool {
	return slices.ContainsFunc(s.Mounts, func(m Mount) bool { return m.Type == MountShare && strings.HasPrefix(file+"/", m.Path+"/") })
}
