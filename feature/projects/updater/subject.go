package updater

import (
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// subject is a workload at one instant. Only deployments are updated on a schedule.
type subject struct {
	key        api.Key
	kind       api.Table
	id         string
	fields     api.Fields
	status     api.Fields
	history    *crdt.Object
	containers []container // those with tags

	// inUse has the architectures of its pods' machines. eligible has those of all machines that may run them. Both are sorted.
	inUse, eligible []string
	// unfit says why a further revision must wait, or is "".
	unfit string

	last projects.Update
	// withData is the command that restores the data after the last update has failed, if there are snapshots, and a new program has run.
	withData string

	*memory // nil for an update that a person asks for
}

// container is a container that follows a tag.
type container struct {
	of        *subject
	name, tag string
	// running has the digests of the pods. It is empty if there are none.
	running []string
}

// followers returns the deployments with a schedule, if this machine is the one that updates them.
func followers(c *peer.Core) (list []*subject) {
	scheduled := slices.DeleteFunc(slices.Clone(c.Objects("Deployment")), func(o *lifecycle.Object) bool {
		return !o.Fields.Has(update.FieldSchedule)
	})
	if len(scheduled) == 0 || !projects.Leads(c) {
		return nil
	}

	for _, o := range scheduled {
		if s := subjectOf(c, o.Key); s != nil {
			s.containers = slices.DeleteFunc(s.containers, func(c container) bool { return !update.Follows(s.fields, c.name) })
			s.withData = commandWithData(c, s)
			list = append(list, s)
		}
	}
	return list
}

// subjectOf returns a workload, or nil if it does not exist.
func subjectOf(c *peer.Core, key api.Key) *subject {
	seen, ok := c.See(key)
	if !ok || seen.Object.Deleted {
		return nil
	}

	o, cluster := seen.Object, c.Cluster(nil)
	s := &subject{key: key, kind: seen.Kind.Table, id: o.ID, fields: o.Fields.Clone(), status: o.Status().Clone(), history: seen.Folded}
	s.last = projects.LastUpdate(s.history)
	pods := []lifecycle.ChildState{{Object: o}}
	if !s.kind.HasContainers {
		pods = cluster.Children(o, s.kind.Parent)
	}
	s.addContainers(pods)
	s.addArchitectures(cluster, pods)

	crashes := slices.ContainsFunc(pods, func(p lifecycle.ChildState) bool { return p.Trouble.Step == "container" })
	switch {
	case o.Fields.Bool(deployment.FieldPaused) || o.Fields.Int(deployment.FieldPercent) < 100:
		s.unfit = "is paused, or limited to some pods"
	case o.Results[deployment.StepPods].Code == api.RolledBack:
		s.unfit = "has failed"
	case seen.Eval.Verdict != lifecycle.Converged && !crashes: // a new image may be the fix for a crash
		s.unfit = "is unfinished, or not all its pods are ready"
	}
	return s
}

func (s *subject) addContainers(pods []lifecycle.ChildState) {
	for _, name := range s.fields.Keys("spec.containers") {
		c := container{of: s, name: name, tag: update.Tag(s.fields, name)}
		for _, p := range pods {
			if digest := p.Object.Status().String(api.Child("status.images", name)); digest != "" {
				c.running = append(c.running, digest)
			}
		}
		if c.tag != "" {
			s.containers = append(s.containers, c)
		}
	}
}

func (s *subject) addArchitectures(c lifecycle.Cluster, pods []lifecycle.ChildState) {
	allowed := selector.Of(c, s.key.Namespace)
	for _, m := range c.Objects("Machine") {
		name, architecture := m.Key.Name, m.Status().String("status.architecture")
		hasPod := slices.ContainsFunc(pods, func(p lifecycle.ChildState) bool { return p.Object.Status().String("status.machine") == name })
		if architecture == "" {
			continue
		}

		if hasPod {
			s.inUse = append(s.inUse, architecture)
		}
		if hasPod || (c.Belongs(name) && allowed.Allows(c, name) && pod.Suits(m, s.fields)) {
			s.eligible = append(s.eligible, architecture)
		}
	}

	slices.Sort(s.inUse)
	slices.Sort(s.eligible)
	s.inUse, s.eligible = slices.Compact(s.inUse), slices.Compact(s.eligible)
}

func (c container) hasRun() bool { return len(c.running) > 0 }

func (c container) path(below string) string { return api.Child(below, c.name) }

// isSetBy reports whether a change has given the container an image.
func (c container) isSetBy(rev crdt.Rev, image string) bool {
	path, value := c.path(update.Images), api.Str(image)
	return rev.Refused == "" && slices.ContainsFunc(rev.Ops, func(op crdt.Op) bool { return op.Path == path && op.Value == value })
}

// earlier returns the digests that updates have given the container or that earlier revisions ran, without those of the newest one.
func (c container) earlier() (list []string) {
	s := c.of
	for _, rev := range s.history.Revs() {
		list = append(list, pod.DigestsAt(s.status, pod.DigestLoop(s.kind), rev.Number)...)
		for _, op := range rev.Ops {
			if _, digest, ok := strings.Cut(op.Value, "@"); ok && op.Path == c.path(update.Images) && rev.Refused == "" {
				list = append(list, strings.TrimSuffix(digest, `"`))
			}
		}
	}

	newest := pod.DigestsAt(s.status, pod.DigestLoop(s.kind), s.history.Number())
	slices.Sort(list)
	return slices.DeleteFunc(slices.Compact(list), func(digest string) bool { return slices.Contains(newest, digest) })
}

// found returns the new image that was recorded for the container, and when it was first seen. The image is "" if there is none.
func (c container) found() (image string, since time.Time) {
	parts := c.of.fields.Strings(c.path(update.Found))
	if len(parts) != 2 || !update.IsBuildOf(c.tag, parts[0]) {
		return "", since
	}

	since, err := time.Parse(time.RFC3339, parts[1])
	if err != nil {
		return "", since
	}
	return parts[0], since
}

// editor returns the author of the last revision that no loop has written, or else the creator.
func (s *subject) editor() string {
	for _, rev := range slices.Backward(s.history.Revs()) {
		if rev.IsRev && rev.Refused == "" && !strings.HasPrefix(rev.Author, api.ProgramAuthor) {
			return rev.Author
		}
	}
	return s.history.Creator()
}

func (s *subject) onlyReports() bool { return s.fields.String(update.FieldMode) == update.ModeReport }

// patches collects one patch for each object.
type patches []peer.Edit

// of returns the patch of an object, which fails if that has changed since its history was read.
func (p *patches) of(key api.Key, history *crdt.Object) *peer.Edit {
	i := slices.IndexFunc(*p, func(e peer.Edit) bool { return e.Key == key })
	if i < 0 {
		i, *p = len(*p), append(*p, peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{}, Base: history.Heads()[0]})
	}
	return &(*p)[i]
}
