package pod

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/internal/maintenance"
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
	if id := f.String("spec.parent.id"); id != "" {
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
	for _, name := range f.Keys("spec.volumes") {
		spec := api.Fields{volume.FieldOwner: api.Str(cmp.Or(f.String("spec.parent.object"), pod.String()))}
		own := f.Sub(api.Child("spec.volumes", name))
		if own.Int("copies") > 0 && f.String("spec.onLoss") == LossFailover {
			spec["spec.onLoss"] = f["spec.onLoss"]
		}
		if own.Int("copies") > 0 && f.Has("spec.grace") {
			spec["spec.grace"] = f["spec.grace"]
		}
		for path, value := range own { // the order has no effect
			spec["spec."+path] = value
		}
		list = append(list, lifecycle.Need{Key: ownVolume(pod, f, name), Fields: spec, Slot: int(f.Int("spec.parent.slot"))})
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
	for _, name := range o.Results["container"].Outputs.Strings("status.mounted") {
		list = append(list, lifecycle.Need{Key: volume.Key(o.Key.Namespace, name)})
	}
	return list
}

// storage waits until the pod's machine holds its volumes.
func storage() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopVolume,
		Steps: []lifecycle.Step{{
			Name:      "storage",
			Requires:  []string{"admit"},
			AfterUndo: true,
			Where:     lifecycle.OnMachine,
			Reads:     []string{"status.machine", "volumes", "leases", "finished"},
			Outputs:   []string{"status.volumes", "status.leases"},
			Timeout:   time.Minute,
			Decide:    awaitVolumes,
			Expect:    versions,
		}, imageVolumes()},
	}
}

// LongestStopWait bounds the time for which the stop of a pod waits for other pods, whatever their graces are.
const LongestStopWait = maintenance.LongestStopWait

func awaitVolumes(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	for _, name := range in.Fields.Keys("volumes") {
		if in.Fields[api.Child("volumes", name)+".machine"] != in.Fields["status.machine"] {
			message := fmt.Sprintf("%s is not on %s yet", volume.Key(in.Key.Namespace, name), in.Fields.String("status.machine"))
			return in.Previous, awaitStop(v, in.Key, message) // the volume moves after the stop on the old machine
		}

		old := api.Key{Kind: in.Key.Kind, Namespace: in.Key.Namespace, Name: in.Fields.String(api.Child("volumes", name) + ".leaving")}
		if old.Name != "" {
			return in.Previous, awaitStop(v, old, fmt.Sprintf("%s still uses %s, and has to stop first", old, volume.Key(old.Namespace, name)))
		}
	}
	return versions(in), nil
}

// awaitStop returns a wait that counts as progress for as long as a pod may take to stop.
func awaitStop(v lifecycle.View, pod api.Key, message string) *lifecycle.Pending {
	wait := &lifecycle.Pending{Message: message}
	if o, ok := peek(v, pod); ok {
		wait.Patience = maintenance.StopTime(v.Cluster(), o)
	}
	return wait
}

// versions returns the versions and leases of the pod's volumes.
func versions(in lifecycle.Inputs) lifecycle.Outputs {
	if in.Fields.Has("finished") { // other outputs would run the containers again
		return in.Previous
	}
	out := lifecycle.Outputs{}
	for _, name := range in.Fields.Keys("volumes") {
		out[api.Child("status.volumes", name)] = in.Fields[api.Child("volumes", name)+".version"]
	}
	for id, fence := range in.Fields.Sub("leases") { // the order has no effect
		out["status.leases."+id] = fence
	}
	return out
}

// addVolumes adds the mounts of volumes and of the machine's directories to the containers. It returns the
// directories of the volumes.
func addVolumes(ctx context.Context, h stephost.Host, in lifecycle.Inputs, specs []host.ContainerSpec) (dirs []string, err error) {
	f := in.Fields
	for i := range specs {
		mounts := api.Child("spec.containers", specs[i].Name) + ".mounts"
		for _, name := range f.Keys(mounts) {
			at := api.Child(mounts, name)
			if sourceOf(f, at) != "" && !f.Has(at+".volume") || f.Has(at+".tmpfs") || f.Has(at+".share") {
				continue
			}
			m := host.Mount{Source: f.String(at + ".machine"), Target: f.String(at + ".path"), ReadOnly: f.Bool(at + ".readonly")}
			if key := ownVolume(in.Key, f, name); m.Source == "" {
				key.Name = cmp.Or(f.String(at+".volume"), key.Name)
				if m.Source, err = h.Volumes().Use(ctx, in.ID, key, f.String(api.Child("status.volumes", key.Name))); err != nil {
					return nil, fmt.Errorf("mount %s: %w", key, err)
				}
				dirs, m.FromImage = append(dirs, m.Source), f[at+".fromImage"] != "false"
				m.Subpath = f.String(at + ".subpath")
				ownVolumeRoot(f, specs[i].Name, at, &m)
			}
			specs[i].Mounts = append(specs[i].Mounts, m)
		}
		sortMounts(specs[i].Mounts)
	}
	return dirs, nil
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
		if o.Key.Kind == table.Name && !Finished(o, c) {
			list = append(list, c.Cached(o, func() any { return asUser(o) }).(volume.User))
		}
	}
	return list
}

func asUser(o *lifecycle.Object) volume.User {
	u := volume.User{Pod: o, Stuck: StartedOnce(o), Once: StartedOnce(o), Placed: o.Results["schedule"].Outputs.String("status.machine")}
	u.Require, u.NeedsManager = o.Fields.Map("spec.require"), needsManager(o.Fields)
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
		u.Runs, u.Unguarded = r.Executor, r.Outputs.Has("status.mounted") && !r.Outputs.Has("status.fence")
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
		for _, name := range o.Fields.Keys("spec.containers") {
			list = append(list, o.Fields.String(api.Child("spec.containers", name)+".image"))
		}
		return list
	}

	for _, name := range r.Outputs.Keys("status.images") {
		ref, _, _ := strings.Cut(strings.ReplaceAll(r.Outputs.String("status.resolved."+name), "@", " "), " ")
		list = append(list, ref+"@"+r.Outputs.String("status.images."+name))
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
		r := Reservation(o.Fields)
		need.CPU, need.Memory, need.Ports = need.CPU+r.CPU, need.Memory+r.Memory, append(need.Ports, hostNumbers(o.Fields)...)
		need.Slot, keys, runtime = int(o.Fields.Int("spec.parent.slot")), append(keys, o.Key), cmp.Or(runtime, o.Fields.String("spec.runtime"))
		need.Spread = o.Fields.String("spec.spread")
		maps.Copy(need.Require, o.Fields.Map("spec.require"))
		addExcluded(&need.Exclude, o.Fields)
	}
	for _, machine := range w.Avoid {
		need.Refused[machine] = "has the data already"
	}
	machines := candidates(v, append(keys, api.Key{}), runtime, need.Ports)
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
		if !w.IgnoreDevices {
			requireDevices(v, o, &need)
		}
		avoidOldPeers(v, o.Fields, machines)
	}
	if len(pods) > 0 && w.Only == "" {
		countKin(v, pods[0], &need, machines)
	}
	return need, machines
}

// FirstHome returns the request that creates a volume: beside the user's other volumes, or on a machine that fits the
// user, or else on the given one, unless the namespace allows only others or a volume is synchronous.
// The user has the spec of a pod, and needs are all its volumes.
func FirstHome(c lifecycle.Cluster, user *lifecycle.Object, needs []lifecycle.Need, created lifecycle.Need, otherwise string) string {
	pod, w := *user, volume.Wish{Seed: user.Key.String(), Namespace: user.Key.Namespace}
	if o, ok := c.Object(user.Key); ok && !o.Deleted {
		w.Home = o.Status().String("status.machine")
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
