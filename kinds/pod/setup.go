package pod

import (
	"maps"
	"path"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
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
	spec := fields.PodSpec(o.Fields)
	c, values := spec.Containers().Get(container), fields.PodStatus(o.Results["data"].Outputs).Data().Get(container)
	s := Setup{
		ReadOnlyRoot: c.Security().Readonly(), HostNetwork: shares(o.Fields, "network"), Env: map[string]Variable{},
		Data:       host.DataID{PodID: o.ID, Container: container, Version: values.Fixed()},
		HasCommand: c.HasCommand(), HasArgs: c.HasArgs(), CommandLine: strings.Join(CommandWords(o.Fields, container), " "),
		ExtraHosts: maps.Collect(spec.ExtraHosts().All()), Nameservers: spec.Network().Nameservers(),
	}

	if how := onChange(c); how != ChangeRestart && how != ChangeNone {
		s.Signal = how
	}
	s.Others = slices.DeleteFunc(spec.Containers().Keys(), func(name string) bool { return name == container })
	s.OtherTmpfs = tmpfsPaths(spec, s.Others)
	for name, m := range c.Mounts().All() {
		s.Mounts = append(s.Mounts, Mount{
			Field: mountPath(container, name), Path: path.Clean(m.Path()), Type: mountType(m), Name: name, File: m.File(),
			Source: m.Machine(), ReadOnly: m.Readonly(), Secret: m.HasSecret(),
		})
	}
	for name, text := range c.Env().All() {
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
	c := containersOf(spec).Get(container)
	return slices.Concat(c.Command(), c.Args())
}

func tmpfsPaths(spec fields.PodSpec, containers []string) map[string]string {
	paths := map[string]string{}
	for _, container := range containers {
		for _, m := range spec.Containers().Get(container).Mounts().All() {
			if m.HasTmpfs() {
				paths[path.Clean(m.Path())] = container
			}
		}
	}
	return paths
}

func mountType(m mountView) MountType {
	switch {
	case m.HasTmpfs():
		return MountTmpfs
	case m.HasMachine():
		return MountMachine
	case m.HasShare():
		return MountShare
	case hasOnlyValues(m):
		return MountValues
	}
	return MountVolume
}

// hasOnlyValues reports whether a mount has a config or secret, and no volume that its files are copied to.
func hasOnlyValues(m mountView) bool { return mountSource(m) != "" && !m.HasVolume() }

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
