package oneoff

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// model is the origin of a one-off pod.
type model struct {
	pod.OneOff
	// source is the object that has the spec, and so decides about the caller's rights.
	source api.Key
}

// placeholder is the argument of a container that keeps its entrypoint. The command's words replace it, and so stay out of the spec.
const placeholder = "COMMAND"

// modelFor returns the model that a request asks for.
func modelFor(c *peer.Core, r Request) (m model, fault *api.Error) {
	if len(r.Spec) > 0 {
		m, fault = given(c, r)
	} else {
		m, fault = modelOf(c, r.App, r.Container)
	}
	if fault != nil {
		return m, fault
	}

	at := api.Child("spec.containers", m.Container)
	if r.Image != "" {
		m.Spec[at+".image"] = api.Str(r.Image)
		delete(m.Spec, at+".refresh")
	}
	if !r.KeepsEntrypoint || !r.HasCommand {
		return m, nil
	}

	if len(r.Spec) == 0 && m.Spec.Has(at+".command") && !m.Spec.Has(at+".args") { // an empty entrypoint of Compose looks the same
		const format = "only the Compose file tells whether the program of %s is an entrypoint; " +
			"run this in the project's directory, or give --entrypoint"
		return m, api.Errorf(api.Invalid, format, r.App)
	}
	m.Spec[at+".args"] = api.List(placeholder)
	return m, nil
}

// refuseSecondServer fails if a pod would run the program of a running app on its volumes. A database would not notice the other one,
// and damage the data. Only `peer compose run`, which keeps the entrypoint, mounts volumes unasked.
func refuseSecondServer(c *peer.Core, r Request, spec api.Fields) *api.Error {
	if !r.KeepsEntrypoint || r.HasCommand || !pod.HasVolumes(spec) || !isActive(c, r.App) {
		return nil
	}
	const format = "the program of %s would run twice on the same volumes; name a command, stop the service, or add --volumes=false"
	return api.Errorf(api.Invalid, format, r.App)
}

// isActive reports whether a pod of an app runs, or is about to.
func isActive(c *peer.Core, app api.Key) bool {
	seen, exists := c.See(app)
	if !exists {
		return false
	}

	o, table, cluster := seen.Object, seen.Kind.Table, c.Cluster(nil)
	pods := []lifecycle.ChildState{{Object: o}}
	if !table.HasContainers {
		pods = cluster.Children(o, table.Parent)
	}

	awaitsPods := !isEnding(o) && int64(len(newestFirst(pods))) < o.Fields.Int("spec.replicas")
	return awaitsPods || slices.ContainsFunc(pods, func(p lifecycle.ChildState) bool { return mayRun(p.Object, cluster) })
}

func isEnding(o *lifecycle.Object) bool {
	return o.Deleted || o.Fields.String("lifecycle.target") == api.TargetStopped
}

// mayRun reports whether a pod has containers that run, or will start them. One that is stopped has them until its grace is over.
func mayRun(p *lifecycle.Object, c lifecycle.Cluster) bool {
	result, hasBegun := p.Results["container"]
	isDown := isEnding(p) && (!hasBegun || result.Phase == lifecycle.PhaseUndone)
	return !isDown && !pod.Finished(p, c)
}

// given returns the model with the spec of a request. If the app runs the same tag, the model gets its digest, as a deploy would.
func given(c *peer.Core, r Request) (model, *api.Error) {
	m := model{pod.OneOff{Model: r.App, Spec: r.Spec.Clone(), Container: r.Container}, r.App}
	if have := m.Spec.Keys("spec.containers"); !slices.Contains(have, m.Container) {
		return m, noContainer(r.App, have)
	}
	deployed, fault := modelOf(c, r.App, r.Container)
	if fault != nil { // it is new
		return m, nil
	}
	m.Machine = deployed.Machine

	at := api.Child("spec.containers", m.Container)
	seen, _ := c.See(r.App)
	image := m.Spec.String(at + ".image")
	tag, _, _ := strings.Cut(deployed.Spec.String(at+".image"), "@")
	if image != tag || image != seen.Object.Fields.String(at+".image") || m.Spec.Has(at+".refresh") {
		return m, nil
	}
	for _, path := range []string{at + ".image", at + ".refresh"} { // the second may lock the digest
		if value, has := deployed.Spec[path]; has {
			m.Spec[path] = value
		}
	}
	return m, nil
}

func noContainer(app api.Key, have []string) *api.Error {
	return api.Errorf(api.NotFound, "name a container of %s with -c: %s", app, strings.Join(have, ", "))
}

// modelOf returns the model for an app. A deployment's is its newest pod that serves, so that a rejected revision is none. Without one,
// it is the deployment's newest spec. container may be empty if there is only one without a role.
func modelOf(c *peer.Core, app api.Key, container string) (m model, fault *api.Error) {
	seen, ok := c.See(app)
	if !ok || seen.Object.Deleted {
		return m, diagnose.NoSuch(c, app)
	}

	o, cluster := seen.Object, c.Cluster(nil)
	var pods []*lifecycle.Object
	switch table := seen.Kind.Table; {
	case table.HasContainers:
		m, pods = like(o), []*lifecycle.Object{o}
	case table.Custom || table.Children == "":
		return m, api.Errorf(api.Invalid, "%s has no containers; name a deployment, a job or a pod", app)
	case table.RunsToEnd:
		m = planned(o, job.PodSpec(o, cluster))
	default:
		pods = newestFirst(cluster.Children(o, table.Parent))
		m = planned(o, seen.Kind.Rollout.Child(o, cluster))
		if i := slices.IndexFunc(pods, func(p *lifecycle.Object) bool { return isServing(c, p.Key) }); i >= 0 {
			m, pods = like(pods[i]), pods[i:i+1]
		}
	}

	m.Container = cmp.Or(container, logs.MainContainer(m.Spec))
	if have := m.Spec.Keys("spec.containers"); !slices.Contains(have, m.Container) {
		return m, noContainer(app, have)
	}
	if len(pods) > 0 {
		m.follow(pods[0])
	}
	return m, nil
}

func like(p *lifecycle.Object) model {
	return model{pod.OneOff{Model: p.Key, Spec: p.Fields.Clone()}, p.Key}
}

// planned returns the model for the first pod that a parent would create with a spec.
func planned(parent *lifecycle.Object, spec api.Fields) model {
	spec["spec.parent.id"] = api.Str(parent.ID)
	return model{pod.OneOff{Model: podset.Key(parent.Key, parent.ID, "0"), Spec: spec}, parent.Key}
}

// newestFirst returns the pods that are not being deleted, by falling revision and then by key.
func newestFirst(children []lifecycle.ChildState) (pods []*lifecycle.Object) {
	for _, child := range children {
		if !child.Object.Deleted {
			pods = append(pods, child.Object)
		}
	}

	const revision = "spec.parent.revision"
	slices.SortFunc(pods, func(a, b *lifecycle.Object) int {
		return cmp.Or(cmp.Compare(b.Fields.Int(revision), a.Fields.Int(revision)), a.Key.Compare(b.Key))
	})
	return pods
}

func isServing(c *peer.Core, key api.Key) bool {
	seen, ok := c.See(key)
	return ok && pod.Serving(seen.Object, seen.Kind.Graph)
}

// follow gives the model the machine of a pod, and its digest.
func (m *model) follow(p *lifecycle.Object) {
	m.Machine = machineOf(p)
	pod.PinImage(m.Spec, m.Container, p)
}

func machineOf(p *lifecycle.Object) string {
	return p.Select("status.machine").String("status.machine")
}
