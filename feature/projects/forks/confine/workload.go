package confine

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/netstack"
)

// workload confines the spec of a pod, a deployment or a job.
func (f *Fork) workload(s *spec) {
	s.fields[fork.WorkloadMark] = api.Str("true")
	s.leaveOut(
		"spec.host", "spec.network.interfaces", "spec.network.nameservers", pod.FieldAccess, update.Settings,
		"spec.containers.*.hostPorts", "spec.containers.*.loopbackPorts", pod.FieldPortRanges,
	)
	s.remove("spec.network.routes", "spec.network.publish", pod.FieldProtocols, pod.FieldMachineNames)

	const ipv4, onLoss = "spec.network.ipv4", "spec.onLoss"
	if s.fields.String(ipv4) == netstack.IPv4CLAT { // the fence knows a pod by its link, which the NAT64 hides
		s.remove(ipv4)
		s.name("ipv4: clat")
	}
	if s.fields.String(onLoss) == pod.LossFailover {
		s.fields[onLoss] = api.Str(pod.LossWait) // so it still never runs twice
		s.name("failover")
	}
	if s.fields.Has("spec.schedule") {
		s.remove("spec.schedule", "spec.timeZone", "spec.missed")
		s.fields["spec.manual"] = api.Bool(true)
		s.name("schedule")
	}

	for _, name := range s.fields.Keys("spec.volumes") {
		s.disposable(api.Child("spec.volumes", name))
	}
	for _, container := range s.fields.Keys("spec.containers") {
		mounts := api.Child("spec.containers", container) + ".mounts"
		for _, name := range s.fields.Keys(mounts) {
			f.mount(s, api.Child(mounts, name))
		}
	}
	s.isolate()
	f.dependencies(s)
	f.sleep(s)
}

// isolate removes the settings that equal root on a machine, but for the mounts that [Fork.mount] has kept.
func (s *spec) isolate() {
	weakens := func(at, value string) bool { return len(pod.Weakened(api.Fields{at: value})) > 0 }
	for _, at := range s.fields.Paths() {
		if strings.HasSuffix(at, ".machine") || !weakens(at, s.fields[at]) {
			continue
		}

		name, harmless := at[strings.LastIndex(at, ".")+1:], []string(nil)
		if name == "add" {
			name = "added capabilities"
			harmless = slices.DeleteFunc(s.fields.Strings(at), func(capability string) bool { return weakens(at, api.List(capability)) })
		}
		s.name(name)
		delete(s.fields, at)
		if len(harmless) > 0 {
			s.fields[at] = api.List(harmless...)
		}
	}
}

// The size of the data that replaces a directory, where it needs one.
const replacementSize = 1 << 30

// mount confines one mount. Mounts of the same directory get the same empty volume.
func (f *Fork) mount(s *spec, at string) {
	directory, share := s.fields.String(at+".machine"), s.fields.String(at+".share")
	source := cmp.Or(directory, share)
	switch {
	case source == "":
		return
	case isTimeZone(directory):
		s.fields[at+".readonly"] = api.Bool(true)
		return
	case directory != "" && (s.fields.Bool(at+".readonly") || holdsNoData(directory)):
		s.remove(at)
		s.name("the machine's " + directory)
		return
	}

	s.remove(at+".machine", at+".share", at+".credentials", at+".options")
	if s.fields.Bool("spec.perMachine") { // such pods can't follow a volume
		s.fields[at+".tmpfs"] = api.Bytes(replacementSize)
		s.note("an empty directory in memory replaces %s", source)
		return
	}

	key := volume.Key(f.Name, "empty-"+config.Version(path.Clean(source))[:8])
	f.needed[key] = api.Fields{volume.FieldDisposable: api.Bool(true)}
	if f.NeedsSizes {
		f.needed[key]["spec.size"] = api.Bytes(replacementSize)
	}
	s.fields[at+".volume"] = api.Str(key.Name)
	s.note("the empty %s replaces %s", key, source)
}

// isTimeZone reports whether a path of a machine tells its time zone, and nothing else.
func isTimeZone(directory string) bool {
	return within(directory, "/etc/localtime", "/etc/timezone", "/usr/share/zoneinfo")
}

// holdsNoData reports whether a path of a machine offers sockets or devices, which no volume can replace.
func holdsNoData(directory string) bool {
	extension := path.Ext(path.Clean(directory))
	return extension == ".sock" || extension == ".socket" || within(directory, "/run", "/var/run", "/dev", "/proc")
}

// within reports whether a path is one of some places, or below one.
func within(directory string, places ...string) bool {
	return slices.ContainsFunc(places, func(place string) bool { return strings.HasPrefix(path.Clean(directory)+"/", place+"/") })
}

// dependencies moves the references to the source's objects. Those to other namespaces go, since they would wake their pods, and
// delay their stop.
func (f *Fork) dependencies(s *spec) {
	for _, at := range []string{"spec.dependsOn", "spec.whenStarted", "spec.bindsTo"} {
		var kept []string
		for _, reference := range s.fields.Strings(at) {
			if own, inFork := f.moved(reference); inFork {
				kept = append(kept, own)
			} else {
				s.name("its dependency on " + reference)
			}
		}

		delete(s.fields, at)
		if len(kept) > 0 {
			s.fields[at] = api.List(kept...)
		}
	}
}

// sleep lets a deployment with ports sleep, unless it says otherwise or can't.
func (f *Fork) sleep(s *spec) {
	hasPorts := len(pod.Ports(s.fields)) > 0 || slices.ContainsFunc(s.fields.Paths(), func(at string) bool {
		return api.Match("spec.containers.*.imagePort", at)
	})
	isApp := f.core.Catalog().Table(s.key.Kind).Children != "" && !f.core.Catalog().Table(s.key.Kind).RunsToEnd
	canSleep := isApp && !slices.Contains([]string{"runsc", "kata"}, s.fields.String("spec.runtime"))
	if f.Sleep > 0 && hasPorts && canSleep && !s.fields.Has(pod.FieldSleep) {
		s.fields[pod.FieldSleep] = api.Duration(f.Sleep)
	}
}
