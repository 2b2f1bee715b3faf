package deployment

import (
	"cmp"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/lifecycle"
)

// hash identifies a template.
type hash string

func hashOf(spec api.Fields) hash { return hash(podset.Hash(spec)) }

// template is the spec of the pods of a revision, with its pins.
type template struct {
	Spec     api.Fields
	Revision int64
}

// templates are those that a decision can give to pods. It begins with two. A stage that chooses another one adds it, so that later
// stages find its spec and its revision.
type templates struct {
	// Previous equals Newest if there is only one revision.
	Newest, Previous hash
	known            map[hash]template
}

// templatesOf returns the templates of the newest and the previous revision.
func templatesOf(s state) *templates {
	t := &templates{known: map[hash]template{}}
	if s.Revisions.Previous > 0 {
		t.Previous = t.add(s.Revisions.PreviousSpec, s.Revisions.Previous)
	}

	spec := templateOf(api.Fields(s.Spec))
	if pins := s.Revisions.Pins; pins.Present {
		spec[pod.FieldPins] = api.List(pins.Value...)
	}
	t.Newest = t.add(spec, s.Revisions.Newest)
	t.Previous = cmp.Or(t.Previous, t.Newest)
	return t
}

func (t *templates) add(spec api.Fields, revision int64) hash {
	h := hashOf(spec)
	t.known[h] = template{Spec: spec, Revision: revision}
	return h
}

// get returns a template, or the zero value if no stage has added it.
func (t *templates) get(h hash) template { return t.known[h] }

func (t *templates) has(h hash) bool { return t.known[h].Spec != nil }

// haveVolumes reports whether the pods of any template so far have volumes.
func (t *templates) haveVolumes() bool {
	for _, known := range t.known { // the order has no effect
		if pod.HasVolumes(known.Spec) {
			return true
		}
	}
	return false
}

// addEarlier returns the template of a revision that a pod may go back to, or "". With volumes, that is only the previous one:
// a revision in between may have run unseen, and an older program may damage its data.
func (t *templates) addEarlier(s state, revision int64) hash {
	if revision == t.get(t.Previous).Revision {
		return t.Previous
	}
	if t.haveVolumes() {
		return ""
	}

	spec := s.OlderSpec(revision)
	if spec == nil {
		return ""
	}
	return t.add(spec, max(t.get(hashOf(spec)).Revision, revision))
}

// addOfPod adds the template of a pod, which neither revision may have, so that other pods can run it.
func (t *templates) addOfPod(s state, p slot) {
	details, exists := s.Details[p.Index]
	if exists && !t.has(p.Template) {
		spec := own.Spec(details.Spec)
		delete(spec, fieldPodRevision)
		t.known[p.Template] = template{Spec: spec, Revision: details.Revision}
	}
}

// addStandIns adds the templates of the pods that wait for their turns, since surge pods may stand in for them.
func (t *templates) addStandIns(s state) {
	for _, p := range s.Slots {
		if p.awaitsTurn() {
			t.addOfPod(s, p)
		}
	}
}

// byPercentage returns the template of each replica, as lifecycle.percent divides them between the two revisions.
func (t *templates) byPercentage(s state) []hash {
	list := slices.Repeat([]hash{t.Previous}, s.replicas())
	for i := range min(Share(int64(len(list)), s.Percent, s.Spec.Rounding()), int64(len(list))) {
		list[i] = t.Newest
	}
	return list
}

// templateOf returns the spec of the pods of a revision with these fields, without its pins.
func templateOf(f api.Fields) api.Fields {
	spec := own.Spec(f)
	update.Resolve(spec)
	return spec
}

// pinnedTemplateOf is like [templateOf], with the current versions of the configs and secrets.
func pinnedTemplateOf(namespace string, f api.Fields, c lifecycle.Cluster) api.Fields {
	spec := templateOf(f)
	if pins := pod.Pins(namespace, f, c); pins != "" {
		spec[pod.FieldPins] = pins
	}
	return spec
}

// pinsOf returns the current versions of the configs and secrets that a spec uses. They are absent if it uses none.
func pinsOf(namespace string, f api.Fields, c lifecycle.Cluster) codec.Optional[[]string] {
	pins := codec.Raw(pod.Pins(namespace, f, c))
	return codec.Optional[[]string]{Value: pins.Strings(), Present: pins != ""}
}
