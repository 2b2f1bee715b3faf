package deployment

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/podset"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// Kind returns the kind Deployment.
func Kind() lifecycle.Kind {
	address := service.WithAlias(service.Address("spec.containers.*.ports", hasPorts), pod.FieldAlias)
	return lifecycle.Kind{
		Table: table,
		Targets: []lifecycle.Target{
			{Name: api.TargetReady, Goal: true, Requires: []string{"pods", "address"}, Doc: "Every pod is up to date and ready, or has no ports and has completed."},
			{Name: api.TargetStopped, Goal: true, Doc: "There are no pods."},
		},
		Loops:   []lifecycle.Loop{pods(), alias.WithSlots(address)},
		Derive:  alias.WithRival(derive),
		Sources: pod.Sources,
		Uses:    pod.Effects,
		Needs:   volumes,
		Works:   works,
		Unique:  alias.Unique,
		Kin:     pod.Kin,
		Rollout: &lifecycle.Rollout{Covers: own.Covers, Percent: FieldPercent, Paused: FieldPaused, Pace: pace, Child: newestPodSpec},

		Exclusive: pod.Published, Sharing: pod.Sharing,
		Explainer: explainer(),
		Admission: lifecycle.Admission{Warn: warn},
	}
}

// works reports whether a deployment has converged, has gone back, or has lost only some of its pods since its rollout ended.
func works(o *lifecycle.Object, converged bool) bool {
	r := o.Results["pods"]
	rolledOut := (r.Outputs.Has("status.trial.complete") || r.Outputs.Has("status.trial.proven")) && r.Outputs.Int("status.newest") == int64(o.Revisions.Newest)
	return converged || r.Code == api.RolledBack || rolledOut && r.Phase != lifecycle.PhaseDone && r.Outputs.Int("status.ready") > 0
}

// pods creates a deployment's pods, and moves them from one revision to the other as the lifecycle
// says.
func pods() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopDeployment,
		Steps: []lifecycle.Step{{
			Name:  StepPods,
			Where: lifecycle.OnExecutor,
			Reads: []string{
				"spec", FieldPercent, FieldPaused, FieldRetry, "alarm", "machines", "revisions", "children", "scaling",
				volume.DerivedRestore, podsLeft,
			},
			Feedback: []string{"scaling"}, // a loop may scale according to the pods
			Outputs: []string{
				"status.replicas", "status.ready", "status.updated", "status.newest", "status.previous", "status.slots", "status.trial",
				digests.Path(LoopDeployment), fieldExempt, groupScale, groupVerdict, fieldFailed, fieldHalted.Path,
				maintenance.FieldTurns, maintenance.FieldTies, fieldStuck, fieldNext, fieldProofs, fieldSuspended,
			},
			Keep:     keptOverStop,
			Timeout:  10 * time.Minute, // without progress of any pod
			Children: "Pod",
			Manage:   managePods,
		}},
	}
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
	if f.Has(scaledReplicas) {
		n = f.Int(scaledReplicas)
	}
	if f.Has("machines.count") {
		n = f.Int("machines.count")
	}
	return min(max(n, 0), MaxReplicas)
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

	// learnImages sets the following fields.
	images *digests.History
	locks  bool  // pods get the digests of their revisions
	exempt int64 // see fieldExempt
}

// managePods decides which pods should exist, within the bounds of the rollout.
func managePods(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, []lifecycle.Child, error) {
	in.Previous = unlessSuperseded(in.Previous, in.Fields.Int("revisions.newest"))
	d := newDeployment(in)
	if in.Fields.Has(volume.DerivedRestore) {
		return d.halt()
	}
	var restores uint64
	if o, ok := v.Cluster().Object(in.Key); ok {
		restores = o.Revisions.Restores
	}
	d.learnImages(v.Cluster(), restores)

	b := boundsOf(in.Fields, d.guardsData() || movesAlone(d.slots, in.Fields))
	advice := adviceFor(v, in)
	paused, trial := in.Fields.Bool(FieldPaused), d.try(v.Now(), advice)
	// Pods return only once the failure is recorded. It would vanish with them.
	back := trial.Has("failure") && in.Fields.Bool("revisions.trial") && slices.Contains(d.want, d.newest)
	var good, message string
	if back {
		good, message = d.retreat(trial)
		d.want = slices.Repeat([]string{good}, len(d.want))
	}
	d.learnFallbacks(v.Cluster())
	allowed := d.allowed()
	if paused && !back && d.heldBack(v.Cluster()) {
		allowed = slices.Repeat([]string{d.previous}, len(allowed)) // it applies only to empty slots
	}
	proven, candidate := d.judgeProofs(v.Cluster(), trial)

	next := rollout{
		slots: d.slots, bounds: b, goal: d.want, want: allowed, candidate: candidate, paused: paused, overdue: in.Fields.Has(overdue),
	}.decide()
	d.slots = next.slots
	for _, s := range d.slots {
		if s.waiting() { // an additional pod may stand in for it
			d.learnTemplate(v.Cluster(), s)
		}
	}
	var children []lifecycle.Child
	for _, m := range next.moves {
		child := d.child(m)
		child.Note += d.reasonFor(m, trial, back)
		children = append(children, child)
	}

	out, err := d.status(), d.unfinished(paused)
	for name, value := range trial { // the order has no effect
		out["status.trial."+name] = value
	}
	out[fieldProofs] = api.List(proven...)
	writeTurns(out, in.Previous, next, v.Now())
	writeTies(out, in)
	d.writeNext(out, next.coming, v.Cluster())
	d.writeImages(out, trial)
	writeScale(out, in, advice, slotsUsed(d.slots), v.Now())
	writeVerdict(out, in, advice, v.Now())
	dateFailure(out, in.Previous, v.Now())
	if back && err == nil {
		err = &lifecycle.Error{Code: api.RolledBack, Wait: true, Outputs: out, Message: message + ": " + trial.String("failure")}
	}
	if err == nil && in.Fields["machines.count"] == "0" && in.Fields.Has("machines.barred") {
		err = &lifecycle.Error{Code: api.NoMachineAllowed, Wait: true, Outputs: out,
			Message: "it has no pods: spec.machines of its namespace, or its spec.access, rules out each machine that suits it"}
	}
	if err == nil && in.Fields["machines.count"] == "0" && len(in.Fields.Keys("spec.require")) > 0 {
		err = &lifecycle.Error{Code: api.LabelMissing, Wait: true, Outputs: out, Message: "it has no pods: each machine is drained, or lacks a label of spec.require"}
	}
	return out, children, err
}

// heldBack reports whether new pods of a paused deployment must not get the newest revision, because it has not reached all others.
// Pods with volumes always get it: it may have run in their slot before, and an older program may damage newer data.
// So do all if the previous revision has not reached them either, since a person may have stopped that.
func (d *deployment) heldBack(c lifecycle.Cluster) bool {
	anyBefore := func(template string) bool {
		return slices.ContainsFunc(d.slots, func(s slot) bool {
			p, exists := c.Object(d.key(s.index))
			return exists && s.template != d.newest && s.template != template && p.Fields.Int("spec.parent.revision") < d.revs[template]
		})
	}
	return !d.keepsData() && anyBefore(d.newest) && !anyBefore(d.previous)
}

func newDeployment(in lifecycle.Inputs) *deployment {
	d := &deployment{in: in, templates: map[string]api.Fields{}, revs: map[string]int64{}}
	spec := templateOf(in.Fields)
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
	hash = podset.Hash(spec)
	d.templates[hash], d.revs[hash] = spec, d.in.Fields.Int(revision)
	return hash
}

// volumes returns the volumes of the pods in all slots.
func volumes(key api.Key, f api.Fields) (list []lifecycle.Need) {
	if !pod.HasVolumes(f) {
		return nil
	}
	const id = "000000" // the names of volumes don't depend on it
	spec, replicas := own.Spec(f), int64(1)
	if f.Has("spec.replicas") {
		replicas = replicasOf(f)
	}
	spec["spec.parent.object"], spec["spec.parent.id"] = api.Str(key.String()), api.Str(id)
	for slot := range int(replicas) {
		spec["spec.parent.slot"] = api.Int(slot)
		list = append(list, pod.Volumes(podset.Key(key, id, strconv.Itoa(slot)), spec)...)
	}
	return list
}

// keepsData reports whether the pods of either revision have volumes.
func (d *deployment) keepsData() bool {
	for _, spec := range d.templates {
		if pod.HasVolumes(spec) {
			return true
		}
	}
	return false
}

// guardsData reports whether the volumes of either revision rule out an additional pod.
func (d *deployment) guardsData() bool {
	return guardsData(d.in.Fields, d.templates[d.newest]) || guardsData(d.in.Fields, d.templates[d.previous])
}

func (d *deployment) see(key string) {
	index, err := strconv.Atoi(key)
	if err != nil {
		return // no loop writes such a slot
	}
	state := d.in.Fields.String("children." + key + ".state")
	d.slots = append(d.slots, slot{
		index: index, template: d.in.Fields.String("children." + key + ".template"),
		serving: state == lifecycle.ChildServing || state == lifecycle.ChildAvailable, leaving: state == lifecycle.ChildLeaving,
		running: state == lifecycle.ChildServing || state == lifecycle.ChildRunning,
		proving: d.in.Fields.Has("children." + key + ".proving"), failing: d.in.Fields.Has("children." + key + ".failing"),
		completed: d.in.Fields.Bool("children." + key + ".completed"), departure: departureOf(d.in, key),
	})
}

// child returns the change to the slot's pod that a move requires.
func (d *deployment) child(m move) lifecycle.Child {
	c := lifecycle.Child{Key: d.key(m.slot), Slot: m.slot, Delete: m.remove}
	if m.remove {
		c.Note = "one pod less"
		return c
	}
	c.Fields, c.Revision = d.podSpec(m.template), uint64(d.revs[m.template])
	if machine := d.machine(m.slot); machine != "" {
		c.Fields[pod.FieldMachine] = api.Str(machine)
	}
	c.Note = fmt.Sprintf("revision %d of %s", c.Revision, d.in.Key)
	return c
}

// machine returns the machine of a slot, or "" if it may be any.
func (d *deployment) machine(slot int) string {
	return d.in.Fields.String(fmt.Sprint("machines.", slot))
}

func (d *deployment) key(slot int) api.Key {
	key := podset.Key(d.in.Key, d.in.ID, cmp.Or(d.machine(slot), strconv.Itoa(slot)))
	key.Name = cmp.Or(d.in.Fields.String(fmt.Sprint("children.", slot, ".name")), key.Name)
	return key
}

// listed is the number of slots in the status. A result is written whole, and its size is limited.
const listed = 32

// status returns the outputs: the pods by slot, the counts and the revisions.
func (d *deployment) status() lifecycle.Outputs {
	out := lifecycle.Outputs{}
	ready, updated := 0, 0
	for _, s := range d.slots {
		if s.leaving {
			continue
		}
		if s.serving {
			ready++
		}
		if s.template == d.newest {
			updated++
		}
		if s.index >= listed {
			continue
		}
		at := fmt.Sprintf("status.slots.%d.", s.index)
		out[at+"pod"] = api.Str(d.key(s.index).Name)
		out[at+"ready"] = api.Bool(s.serving)
		out[at+"wanted"] = api.Int(d.revs[d.wanted(s)])
		if rev := d.revs[s.template]; s.running && rev != 0 {
			out[at+"running"] = api.Int(rev)
		} else if before, ok := d.in.Previous[at+"running"]; ok {
			out[at+"running"] = before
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
// paused, pods may run any revision. A pod that has completed has done its part.
func (d *deployment) unfinished(paused bool) error {
	good, ready, beyond := 0, 0, 0
	for _, s := range d.slots {
		if s.index < len(d.want) && s.serving {
			ready++
		}
		switch {
		case s.index >= len(d.want):
			beyond++
		case (s.works() || s.completed) && (paused || s.template == d.want[s.index]):
			good++
		}
	}
	switch {
	case !paused && d.in.Fields.Has(awaited) && !slices.Equal(d.allowed(), d.want):
		return &lifecycle.Pending{Message: fmt.Sprintf("the pods keep their revision until %s has succeeded", d.in.Fields.String(awaited))}
	case beyond > 0 && whileMoving(d.slots) != nil:
		return whileMoving(d.slots)
	case slices.ContainsFunc(d.slots, func(s slot) bool { return s.proving }):
		const proving = "%d of %d pods serve, and a changed one has yet to pass its probes and stay up"
		return &lifecycle.Pending{Message: fmt.Sprintf(proving, ready, len(d.want))}
	case good < len(d.want) && good < ready:
		return &lifecycle.Pending{Message: fmt.Sprintf("%d of %d pods serve (%d up to date)%s", ready, len(d.want), good, d.newValues())}
	case good < len(d.want):
		return &lifecycle.Pending{Message: fmt.Sprintf("%d of %d pods are ready%s", good, len(d.want), d.newValues())}
	case beyond == 1:
		return &lifecycle.Pending{Message: "1 extra pod is being removed"}
	case beyond > 1:
		return &lifecycle.Pending{Message: fmt.Sprintf("%d extra pods are being removed", beyond)}
	}
	return nil
}
