package pod

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// HasVolumes reports whether a pod's spec declares or mounts a volume.
func HasVolumes(f api.Fields) bool {
	for path := range f {
		if api.Below(path, "spec.volumes") || strings.HasSuffix(path, ".volume") && strings.Contains(path, ".mounts.") {
			return true
		}
	}
	return false
}

// ownVolume returns the key of a volume in a pod's spec.volumes. It leaves out the identity of the pod's parent, so
// that a parent that is created again finds its data.
func ownVolume(pod api.Key, f api.Fields, name string) api.Key {
	if id := fields.PodSpec(f).Parent().ID(); id != "" {
		if i := strings.LastIndex(pod.Name, "-"+id[:min(len(id), 6)]+"-"); i >= 0 {
			pod.Name = pod.Name[:i] + pod.Name[i+1+min(len(id), 6):]
		}
	}
	if name = pod.Name + "-" + name; len(name) > 63 {
		name = name[:54] + "-" + config.Version(name)[:8]
	}
	return volume.Key(pod.Namespace, name)
}

// Volumes returns the volumes of a pod. Those that it declares have fields.
func Volumes(pod api.Key, f api.Fields) (list []lifecycle.Need) {
	if !HasVolumes(f) {
		return nil
	}
	user := fields.PodSpec(f)
	for name, declared := range user.Volumes().All() {
		spec := api.Fields{volume.FieldOwner: api.Str(cmp.Or(user.Parent().Object(), pod.String()))}
		if declared.Copies() > 0 && user.OnLoss() == LossFailover {
			spec["spec.onLoss"] = f["spec.onLoss"]
		}
		if declared.Copies() > 0 && user.HasGrace() {
			spec["spec.grace"] = f["spec.grace"]
		}
		for path, value := range f.Sub(api.Child("spec.volumes", name)) { // the order has no effect
			spec["spec."+path] = value
		}
		list = append(list, lifecycle.Need{Key: ownVolume(pod, f, name), Fields: spec, Slot: int(user.Parent().Slot())})
	}
	for _, path := range f.Paths() {
		if strings.HasSuffix(path, ".volume") && strings.Contains(path, ".mounts.") {
			list = append(list, lifecycle.Need{Key: volume.Key(pod.Namespace, f.String(path))})
		}
	}
	return list
}

// Mounted returns the volumes of a pod's running containers. After an edit, the spec may name others.
func Mounted(o *lifecycle.Object) (list []lifecycle.Need) {
	for _, name := range reported(o).Mounted() {
		list = append(list, lifecycle.Need{Key: volume.Key(o.Key.Namespace, name)})
	}
	return list
}

// addVolumes adds the mounts of volumes and of the machine's directories to the containers. It returns the
// directories of the volumes.
func addVolumes(
	ctx context.Context, h host.Host, in lifecycle.Inputs, r containerReads, specs []host.ContainerSpec,
) (dirs []string, err error) {
	for i := range specs {
		c := r.Spec.Containers().Get(specs[i].Name)
		for name, mount := range c.Mounts().All() {
			if hasOnlyValues(mount) || mount.HasTmpfs() || mount.HasShare() {
				continue
			}

			m := host.Mount{Source: mount.Machine(), Target: mount.Path(), ReadOnly: mount.Readonly()}
			if m.Source == "" {
				key := mountedVolume(in.Key, in.Fields, name, mount)
				if m.Source, err = h.Volumes().Use(ctx, in.ID, key, r.Volumes[key.Name]); err != nil {
					return nil, fmt.Errorf("mount %s: %w", key, err)
				}
				m.FromImage, m.Subpath = mount.FromImage() || !mount.HasFromImage(), mount.Subpath()
				ownVolumeRoot(c, mount, &m)
				dirs = append(dirs, m.Source)
			}
			specs[i].Mounts = append(specs[i].Mounts, m)
		}
		sortMounts(specs[i].Mounts)
	}

	// The runtime mounts the parts of the image volume.
	key := ownVolume(in.Key, in.Fields, imageVolumeName)
	if version, ok := r.Volumes[key.Name]; ok {
		dir, err := h.Volumes().Use(ctx, in.ID, key, version)
		if err != nil {
			return nil, fmt.Errorf("mount %s: %w", key, err)
		}
		dirs = append(dirs, dir)
	}
	return dirs, nil
}

// mountedVolume returns the volume of a mount: the one that it names, or else the pod's own with the mount's name.
func mountedVolume(pod api.Key, spec api.Fields, name string, m mountView) api.Key {
	key := ownVolume(pod, spec, name)
	key.Name = cmp.Or(m.Volume(), key.Name)
	return key
}

// Pods implements [volume.Pods].
type Pods struct{}

var _ interface {
	volume.Pods
	volume.Ties
	volume.Turns
} = Pods{}

// Users implements [volume.Pods].
func (Pods) Users(c lifecycle.Cluster, key api.Key) (list []volume.User) {
	for _, o := range c.Users(key) {
		if o.Key.Kind != table.Name || Finished(o, c) {
			continue
		}

		u := c.Cached(o, func() any { return asUser(o) }).(volume.User)
		if image, ok := groupedImageVolume(o, c); ok {
			u.Volumes = append(slices.Clip(u.Volumes), image)
		}
		list = append(list, u)
	}
	return list
}

func asUser(o *lifecycle.Object) volume.User {
	u := volume.User{Pod: o, Stuck: StartedOnce(o), Once: StartedOnce(o), Placed: fields.PodStatus(o.Results["schedule"].Outputs).Machine()}
	u.Require, u.NeedsManager = maps.Collect(fields.PodSpec(o.Fields).Require().All()), needsManager(o.Fields)
	u.Follows = IsOneOff(o.Fields)
	u.Demand = fmt.Sprint(o.Deleted, Reservation(o.Fields), u.Require, o.Fields["spec.runtime"])
	addExcluded(&u.Exclude, o.Fields)
	if len(u.Exclude) > 0 {
		u.Demand += fmt.Sprint(u.Exclude)
	}
	if _, requests := wantedDevices(o.Fields); len(requests) > 0 {
		u.Demand += fmt.Sprint(requests)
	}
	if r := o.Results["schedule"]; r.Phase == lifecycle.PhaseFailed {
		u.Demand += fmt.Sprintf("%x", r.Reads)
	}
	if r := o.Results["container"]; r.Phase != lifecycle.PhaseUndone {
		u.Runs, u.Unguarded = r.Executor, reported(o).HasMounted() && !reported(o).HasFence()
	}
	values := mayUse(o.Fields)
	for step, applies := range map[string]bool{"schedule": true, "image": true, "objects": len(Required(o.Fields)) > 0, "values": values, "data": values} { // the order has no effect
		if r := o.Results[step]; applies && u.Runs != "" && r.Phase == lifecycle.PhaseFailed && r.Code != api.VolumesElsewhere {
			u.Stuck = true
		}
	}
	if u.Runs != "" && u.Runs == u.Placed && o.Results["image"].Phase != lifecycle.PhaseDone { // also while a failed pull is repeated
		u.Stuck = true
	}
	for _, need := range Volumes(o.Key, o.Fields) {
		u.Volumes = append(u.Volumes, need.Key)
	}
	u.Images = imagesToPrefetch(o)
	return u
}

// imagesToPrefetch returns the images that the next machine of a pod will need. It does not believe a member's report of them.
func imagesToPrefetch(o *lifecycle.Object) (list []string) {
	r := o.Results["image"]
	if r.Untrusted {
		for _, c := range containersOf(o.Fields).All() {
			list = append(list, c.Image())
		}
		return list
	}

	status := fields.PodStatus(r.Outputs)
	for name, digest := range status.Images().All() {
		ref, _, _ := strings.Cut(strings.ReplaceAll(status.Resolved().Get(name), "@", " "), " ")
		list = append(list, ref+"@"+digest)
	}
	return list
}

// Fit implements [volume.Pods].
func (Pods) Fit(v lifecycle.View, pods []*lifecycle.Object, w volume.Wish) (machine, why string) {
	need, machines := demand(v, pods, w)
	p := sched.Place(need, machines)
	if p.Machine != "" {
		return p.Machine, ""
	}
	if w.Only != "" {
		return "", refusalOf(w.Only, p.Refusals)
	}
	_, why = verdict(need, machines, p.Refusals)
	return "", why
}

// Room returns the need of some pods of one namespace together, and all machines that fit them. If there are none, it returns the
// reason. home is the machine with their volumes, which counts even if it is drained; optional.
func Room(v lifecycle.View, pods []*lifecycle.Object, home string) (need sched.Need, fitting []sched.Machine, why string) {
	namespace := pods[0].Key.Namespace
	need, machines := demand(v, pods, volume.Wish{Namespace: namespace})
	refusals := sched.Place(need, machines).Refusals
	if home != "" {
		if fits, _ := (Pods{}).Fit(v, pods, volume.Wish{Only: home, Home: home, Namespace: namespace}); fits != "" {
			refusals = slices.DeleteFunc(refusals, func(r sched.Refusal) bool { return r.Machine == home })
		}
	}

	for _, m := range machines {
		if !slices.ContainsFunc(refusals, func(r sched.Refusal) bool { return r.Machine == m.Name }) {
			fitting = append(fitting, m)
		}
	}
	if len(fitting) == 0 {
		_, why = verdict(need, machines, refusals)
	}
	return need, fitting, why
}

// demand returns the need of pods that run on one machine, and the candidates.
func demand(v lifecycle.View, pods []*lifecycle.Object, w volume.Wish) (sched.Need, []sched.Machine) {
	need := sched.Need{ID: w.Seed, Parent: w.Seed, Data: w.Only, Previous: w.Home, Require: map[string]string{}, Refused: map[string]string{}}
	keys, runtime := []api.Key{}, ""
	for _, o := range pods {
		spec, r := fields.PodSpec(o.Fields), Reservation(o.Fields)
		need.CPU, need.Memory, need.Ports = need.CPU+r.CPU, need.Memory+r.Memory, append(need.Ports, hostNumbers(o.Fields)...)
		need.Slot, keys, runtime = int(spec.Parent().Slot()), append(keys, o.Key), cmp.Or(runtime, spec.Runtime())
		need.Spread = spec.Spread()
		maps.Insert(need.Require, spec.Require().All())
		if spec.Parent().HasMachine() {
			need.Require[sched.LabelHostname] = spec.Parent().Machine()
		}
		addExcluded(&need.Exclude, o.Fields)
	}
	for _, machine := range w.Avoid {
		need.Refused[machine] = "has the data already"
	}
	machines := candidates(v, slices.Concat(keys, []api.Key{{}}, w.Followers), runtime, need.Ports)
	requireMemoryCgroup(v, &need)
	for i, m := range machines {
		machines[i].Barred = Barred(v.Cluster(), w.Namespace, nil, m.Name)
		if w.Barred != nil {
			machines[i].Barred = cmp.Or(machines[i].Barred, w.Barred(m.Name))
		}
	}
	for _, o := range pods {
		bar(v.Cluster(), o, machines)
		keepApart(v, o, &need)
		if _, ok := imageVolumeOf(o, v.Cluster()); ok { // it may have left a drained machine while the pod was stopped
			keepTied(o, v.Cluster(), &need, machines)
		}
		if !w.IgnoreDevices {
			requireDevices(v, o, &need)
		}
		avoidOldPeers(v, o.Fields, machines)
	}
	if len(pods) > 0 && w.Only == "" {
		countSpreadGroup(v, pods[0], &need, machines)
	}
	return need, machines
}

// FirstHome returns the request that creates a volume: beside the user's other volumes, or on a machine that fits the
// user, or else on the given one, unless the namespace allows only others or a volume is synchronous.
// The user has the spec of a pod, and needs are all its volumes.
func FirstHome(c lifecycle.Cluster, user *lifecycle.Object, needs []lifecycle.Need, created lifecycle.Need, otherwise string) string {
	pod, w := *user, volume.Wish{Seed: user.Key.String(), Namespace: user.Key.Namespace}
	if o, ok := c.Object(user.Key); ok && !o.Deleted {
		w.Home = fields.PodStatus(o.Status()).Machine()
	}
	if anySync(c, created) || anySync(c, needs...) {
		w.Barred = func(machine string) string { return volume.SyncLack(c, machine) }
	}
	pod.Fields = user.Fields.Clone()
	pod.Fields["spec.parent.slot"] = api.Int(created.Slot)
	machine, _ := Pods{}.Fit(c, []*lifecycle.Object{&pod}, w)
	if machine == "" && (w.Barred != nil || !selector.Of(c, w.Namespace).Allows(c, otherwise)) {
		machine, _ = Pods{}.Fit(c, nil, w)
	}
	for _, n := range needs {
		if o, ok := c.Object(n.Key); ok && !o.Deleted && (n.Slot == created.Slot || n.Fields == nil) && c.Belongs(volume.Of(o).Home()) {
			machine = volume.Of(o).Home()
		}
	}
	return volume.State{}.Ask(volume.Request{Machine: cmp.Or(machine, otherwise), From: host.FromEmpty})
}
