package deployment

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle"
)

// Kind returns the kind Deployment.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table: table,
		Targets: []lifecycle.Target{
			{Name: api.TargetReady, Goal: true, Requires: []string{"pods", "address"}, Doc: "Every pod runs its revision and is ready."},
			{Name: api.TargetStopped, Goal: true, Doc: "There are no pods."},
		},
		Loops:   []lifecycle.Loop{pods(), service.Address("spec.containers.*.ports", hasPorts)},
		Derive:  derive,
		Uses:    pod.Effects,
		Rollout: &lifecycle.Rollout{Covers: ofPods, Percent: FieldPercent, Paused: FieldPaused},
	}
}

// pods creates a deployment's pods, and moves them from one revision to the other as the lifecycle
// says.
func pods() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopDeployment,
		Steps: []lifecycle.Step{{
			Name:     "pods",
			Where:    lifecycle.OnExecutor,
			Reads:    []string{"spec", FieldPercent, FieldPaused, "revisions", "children", "scaling"},
			Feedback: []string{"scaling"}, // a loop may scale according to the pods
			Outputs:  []string{"status.replicas", "status.ready", "status.updated", "status.newest", "status.previous", "status.slots"},
			Timeout:  10 * time.Minute, // without progress of any pod
			Children: "Pod",
			Manage:   managePods,
		}},
	}
}

// derive adds the fields that a deployment reads: the revisions between which it rolls out, and the
// revision and the state of each slot's pod.
func derive(o *lifecycle.Object, v lifecycle.Cluster) api.Fields {
	fields := api.Fields{"revisions.newest": api.Int(int64(o.Revisions.Newest))}
	if o.Revisions.Previous > 0 {
		fields["revisions.previous"] = api.Int(int64(o.Revisions.Previous))
		for path, v := range podSpec(o.Revisions.Before) {
			fields[before+path] = v
		}
	}
	for path, spec := range map[string]api.Fields{newestPins: o.Fields, before + pod.FieldPins: o.Revisions.Before} { // the order has no effect
		if pins := pod.Pins(o.Key.Namespace, spec, v); pins != "" {
			fields[path] = pins
		}
	}
	for _, c := range v.Children(o, LoopDeployment) {
		at := "children." + strconv.FormatInt(c.Object.Fields.Int("spec.parent.slot"), 10)
		fields[at+".template"] = api.Str(templateHash(c.Object.Fields))
		fields[at+".state"] = api.Str(c.String())
	}
	if loop := o.Fields.String("spec.scaling"); loop != "" {
		if n, ok := o.Field(api.LoopStatus(loop) + ".replicas"); ok {
			fields["scaling.replicas"] = n
		}
	}
	return fields
}

// before is the prefix of the derived fields with the spec of the previous revision.
const before = "revisions.before."

// newestPins is the derived field with the versions of the configs and secrets that the newest revision uses. They are
// part of the template, so a changed value rolls out like a changed spec.
const newestPins = "revisions.pins"

// replicasOf returns the desired number of pods, from the spec or from the loop that scales the
// deployment.
func replicasOf(f api.Fields) int64 {
	n := f.Int("spec.replicas")
	if f.Has("scaling.replicas") {
		n = f.Int("scaling.replicas")
	}
	return min(max(n, 0), MaxReplicas)
}

var podTable = api.NewCatalog(nil, pod.Kind().Table)

// templateHash identifies a pod spec. It includes the defaults, so that writing out a default does
// not change the template.
func templateHash(spec api.Fields) string {
	effective := podTable.Effective("Pod", spec)
	h := sha256.New()
	for _, path := range effective.Paths() {
		if api.Below(path, "spec") && !api.Below(path, "spec.parent") || path == pod.FieldPins {
			fmt.Fprintf(h, "%q=%s\n", path, effective[path])
		}
	}
	return hex.EncodeToString(h.Sum(nil)[:6])
}

// deployment is the state of a decision about a Deployment.
type deployment struct {
	in        lifecycle.Inputs
	templates map[string]api.Fields // specs of pods, by hash
	revs      map[string]int64      // revision of each template, by hash
	newest    string                // hash
	previous  string                // hash; equal to newest if there is only one revision
	want      []string              // desired hash, by slot
	slots     []slot
	running   map[int]bool // by slot: the pod runs its template
}

// managePods decides which pods should exist, within the bounds of the rollout.
func managePods(_ lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, []lifecycle.Child, error) {
	d := newDeployment(in)
	b := bounds{
		replicas: int(replicasOf(in.Fields)), surge: int(in.Fields.Int("spec.surge")),
		unavailable: int(in.Fields.Int("spec.unavailable")),
	}
	if d.keepsData() { // an additional pod would begin with empty volumes
		b.surge, b.unavailable = 0, max(b.unavailable, 1)
	}
	paused := in.Fields.Bool(FieldPaused)
	moves := roll(d.slots, d.want, b, paused)
	var children []lifecycle.Child
	for _, m := range moves {
		children = append(children, d.child(m))
	}
	return d.status(), children, d.unfinished(paused)
}

func newDeployment(in lifecycle.Inputs) *deployment {
	d := &deployment{in: in, templates: map[string]api.Fields{}, revs: map[string]int64{}, running: map[int]bool{}}
	spec := podSpec(in.Fields)
	if pins, ok := in.Fields[newestPins]; ok {
		spec[pod.FieldPins] = pins
	}
	if in.Fields.Has("revisions.previous") {
		d.previous = d.template(in.Fields.Sub(strings.TrimSuffix(before, ".")), "revisions.previous")
	}
	d.newest = d.template(spec, "revisions.newest")
	d.previous = cmp.Or(d.previous, d.newest)
	replicas := replicasOf(in.Fields)
	n := Share(replicas, in.Fields.Int(FieldPercent), in.Fields.String("spec.rounding"))
	for i := range replicas {
		if i < n {
			d.want = append(d.want, d.newest)
		} else {
			d.want = append(d.want, d.previous)
		}
	}
	for _, key := range in.Fields.Keys("children") {
		d.see(key)
	}
	slices.SortFunc(d.slots, func(a, b slot) int { return cmp.Compare(a.index, b.index) })
	return d
}

// template adds the spec of a revision's pods, and returns its hash.
func (d *deployment) template(spec api.Fields, revision string) (hash string) {
	hash = templateHash(spec)
	d.templates[hash], d.revs[hash] = spec, d.in.Fields.Int(revision)
	return hash
}

// keepsData reports whether the pods of either revision have volumes.
func (d *deployment) keepsData() bool {
	for _, spec := range d.templates {
		if len(spec.Keys("spec.volumes")) > 0 {
			return true
		}
	}
	return false
}

func (d *deployment) see(key string) {
	index, err := strconv.Atoi(key)
	if err != nil {
		return // no loop writes such a slot
	}
	state := d.in.Fields.String("children." + key + ".state")
	d.running[index] = state == lifecycle.ChildServing || state == lifecycle.ChildRunning
	d.slots = append(d.slots, slot{
		index: index, template: d.in.Fields.String("children." + key + ".template"),
		serving: state == lifecycle.ChildServing || state == lifecycle.ChildAvailable, leaving: state == lifecycle.ChildLeaving,
	})
}

// child returns the change to the slot's pod that a move requires.
func (d *deployment) child(m move) lifecycle.Child {
	c := lifecycle.Child{Key: d.key(m.slot), Slot: m.slot, Delete: m.remove}
	if m.remove {
		c.Note = "one pod less"
		return c
	}
	c.Fields, c.Revision = d.templates[m.template], uint64(d.revs[m.template])
	c.Note = fmt.Sprintf("revision %d of %s", c.Revision, d.in.Key)
	return c
}

// maxChildPrefix leaves room in a name for the identity and the slot.
const maxChildPrefix = 63 - len("-012345-9999")

// podNames returns the beginning of the names of a deployment's pods, which their slot follows. It
// derives from the deployment's identity, so that every peer chooses the same names.
func podNames(name, id string) string {
	name = strings.TrimRight(name[:min(len(name), maxChildPrefix)], "-")
	return fmt.Sprintf("%s-%s-", name, id[:6])
}

func (d *deployment) key(slot int) api.Key {
	return api.Key{Kind: "Pod", Namespace: d.in.Key.Namespace, Name: podNames(d.in.Key.Name, d.in.ID) + strconv.Itoa(slot)}
}

// status returns the outputs: the pods by slot, the counts and the revisions.
func (d *deployment) status() lifecycle.Outputs {
	out := lifecycle.Outputs{}
	ready, updated := 0, 0
	for _, s := range d.slots {
		if s.leaving {
			continue
		}
		at := fmt.Sprintf("status.slots.%d.", s.index)
		out[at+"pod"] = api.Str(d.key(s.index).Name)
		out[at+"ready"] = api.Bool(s.serving)
		out[at+"wanted"] = api.Int(d.revs[d.wanted(s)])
		if rev := d.revs[s.template]; d.running[s.index] && rev != 0 {
			out[at+"running"] = api.Int(rev)
		} else if before, ok := d.in.Previous[at+"running"]; ok {
			out[at+"running"] = before
		}
		if s.serving {
			ready++
		}
		if s.template == d.newest {
			updated++
		}
	}
	out["status.replicas"] = api.Int(len(d.want))
	out["status.ready"], out["status.updated"] = api.Int(ready), api.Int(updated)
	for _, rev := range []string{"newest", "previous"} {
		if n, ok := d.in.Fields["revisions."+rev]; ok {
			out["status."+rev] = n
		}
	}
	return out
}

// wanted returns the hash of the template that a slot should run. A surge pod keeps its own.
func (d *deployment) wanted(s slot) string {
	if s.index < len(d.want) {
		return d.want[s.index]
	}
	return s.template
}

// unfinished returns what is missing, or nil if exactly the desired pods run. If the deployment is
// paused, pods may run any revision.
func (d *deployment) unfinished(paused bool) error {
	good, beyond := 0, 0
	for _, s := range d.slots {
		switch {
		case s.index >= len(d.want):
			beyond++
		case s.serving && d.running[s.index] && (paused || s.template == d.want[s.index]):
			good++
		}
	}
	switch {
	case good < len(d.want):
		return &lifecycle.Pending{Message: fmt.Sprintf("%d of %d pods run their revision and are ready", good, len(d.want))}
	case beyond == 1:
		return &lifecycle.Pending{Message: "1 extra pod is being removed"}
	case beyond > 1:
		return &lifecycle.Pending{Message: fmt.Sprintf("%d extra pods are being removed", beyond)}
	}
	return nil
}
