package compose

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/host"
)

// A service with `network_mode: service:NAME` is a guest: it runs as a further container in the pod of that service, its host.

// hostOf returns the service whose pod runs a service. That is the service itself, unless it is a guest.
func (p *conversion) hostOf(s types.ServiceConfig) types.ServiceConfig {
	for range len(p.source.Services) + 1 { // services that are not selected may form a cycle
		name, shares := strings.CutPrefix(s.NetworkMode, types.ServicePrefix)
		if written, ok := p.source.Services[s.Name]; ok { // the conversion removes the setting from its copy
			name, shares = strings.CutPrefix(written.NetworkMode, types.ServicePrefix)
		}

		other, selected := p.source.Services[name]
		if !shares || !selected {
			break
		}
		s = other
	}
	return s
}

// guestContainer returns the name of a guest's container. That of its host is app.
func guestContainer(service string) string {
	if name := nameOf(service); name != "app" {
		return name
	}
	return "shared-app"
}

// networkMode converts the modes none and service:NAME.
func (s *service) networkMode() {
	owner := s.hostOf(s.in)
	if accept(&s.in.NetworkMode, "none") || (s.guest && owner.NetworkMode == "none") {
		s.out[app+"security.noNetwork"] = "true"
		s.in.Ports, s.in.Expose = nil, nil // Docker ignores them, too
	}
	accept(&s.in.NetworkMode, "default")
	if s.in.Extensions[lostPreStart] != nil {
		s.omit("pre_start", "a hook can't use the network of another service; run its command in the entrypoint of %s", s.in.Name)
	}
	if !s.guest {
		return
	}

	take(&s.in.NetworkMode)
	switch through := s.waitsForOwnPod(s.in, owner.Name, map[string]bool{}); {
	case s.job || s.isJob(owner):
		s.refuse("network_mode", "%s and %s would be one pod, but one of them is a job; give it a network of its own", s.in.Name, owner.Name)
	case owner.NetworkMode == "none":
		s.refuse("network_mode", "%s has no network to share; write none here, too", owner.Name)
	case through != "":
		s.refuse("depends_on", "%s runs in the pod of %s, so it can't wait for %s, which waits for that pod", s.in.Name, owner.Name, through)
	}

	for name, on := range s.in.DependsOn {
		other, ok := s.source.Services[name]
		if ok && name != owner.Name && s.hostOf(other).Name == owner.Name && on.Condition == types.ServiceConditionHealthy {
			s.omit("depends_on."+name, "both run in the pod of %s, and start together", owner.Name)
		}
	}
	s.note("%s runs in the pod of %s, as its container %s", s.in.Name, owner.Name, guestContainer(s.in.Name))
}

// waitsForOwnPod returns a dependency of a service that is outside of the pod of owner, and depends on that pod, or "".
func (p *conversion) waitsForOwnPod(s types.ServiceConfig, owner string, seen map[string]bool) string {
	for _, name := range slices.Sorted(maps.Keys(s.DependsOn)) {
		other, selected := p.source.Services[name]
		inside := p.hostOf(other).Name == owner
		switch {
		case inside && p.hostOf(s).Name != owner:
			return s.Name
		case inside || !selected || seen[name]:
			continue
		}

		seen[name] = true
		if found := p.waitsForOwnPod(other, owner, seen); found != "" {
			return found
		}
	}
	return ""
}

// joinGuests adds the guests to the deployments of their hosts.
func (p *conversion) joinGuests() {
	byHost := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(p.guests)) {
		owner := p.hostOf(p.source.Services[name]).Name
		byHost[owner] = append(byHost[owner], name)
	}
	for _, owner := range slices.Sorted(maps.Keys(byHost)) {
		p.joinUpdates(owner, byHost[owner], p.Objects[p.workload(p.source.Services[owner])])
	}

	for _, name := range slices.Sorted(maps.Keys(p.guests)) {
		guest, owner := p.source.Services[name], p.hostOf(p.source.Services[name])
		shared := p.Objects[p.workload(owner)]
		for _, kind := range []string{"Deployment", "Job"} {
			p.superseded[p.key(kind, name)] = p.workload(owner)
		}

		ready := append(awaitedReady(shared), awaitedReady(p.guests[name])...)
		p.joinPod(guest, owner.Name, shared)
		awaitReady(shared, ready)
		joinContainer(p.guests[name], api.Child("spec.containers", guestContainer(name))+".", shared)

		if guest.DependsOn[owner.Name].Condition == types.ServiceConditionHealthy {
			shared[app+"role"] = api.Str(host.RoleSidecar)
		}
		for _, f := range p.Objects { // its names lead to the shared pod
			if at := "spec.select." + serviceLabel; f.String(at) == nameOf(name) {
				f[at] = api.Str(nameOf(owner.Name))
			}
		}
	}
}

// noteSuperseded says what happens to the workload in which a guest has run alone. old has its fields.
func (p *Project) noteSuperseded(key api.Key, old api.Fields) {
	p.note("%s is deleted, since its service now runs in the pod of %s", key, p.superseded[key])

	for _, name := range old.Keys("spec.volumes") {
		if target := old.String(api.Child(app+"mounts", name) + ".path"); target != "" {
			p.note("the volume of %s at %s begins empty in the shared pod; its data stays in a volume that `peer get volumes -n %s` lists",
				key.Name, target, p.Namespace)
		}
	}
}

// joinContainer moves the container of a guest to the path at of the shared pod. A pod declares each port once.
func joinContainer(guest api.Fields, at string, shared api.Fields) {
	for path, value := range guest {
		rest, ok := strings.CutPrefix(path, app)
		if !ok {
			continue
		}

		to := at
		if group, port, _ := strings.Cut(rest, "."); group == "ports" || group == "hostPorts" || group == "loopbackPorts" {
			for _, container := range shared.Keys("spec.containers") {
				if other := api.Child("spec.containers", container) + "."; shared.Has(other + "ports." + port) {
					to = other
				}
			}
		}
		shared[to+rest] = value
	}
}

// joinPod adds the settings of a guest that apply to a whole pod.
func (p *conversion) joinPod(guest types.ServiceConfig, owner string, shared api.Fields) {
	own, at := p.guests[guest.Name], place{p, "services." + guest.Name}

	for path, setting := range map[string]string{
		"spec.host": "pid or network_mode", "spec.runtime": "runtime", "spec.replicas": "deploy.replicas", "spec.perMachine": "deploy.mode",
		"spec.replicates": "x-replicates", "spec.disposable": "x-disposable",
	} {
		if own[path] != shared[path] {
			at.refuse("network_mode", "it runs in the pod of %s, so both need the same %s", owner, setting)
		}
	}
	if own["spec.stop.signal"] != shared["spec.stop.signal"] {
		at.omit("stop_signal", "it runs in the pod of %s, and stops as that does", owner)
	}
	if guest.Restart != "" && (own["spec.restart"] != shared["spec.restart"] || own["spec.maxRestarts"] != shared["spec.maxRestarts"]) {
		at.omit("restart", "it runs in the pod of %s, and restarts as that does", owner)
	}

	ofHost := []string{
		"spec.hostname", "spec.restart", "spec.maxRestarts", "spec.stop.signal", "spec.surge", "spec.unavailable", "spec.labels." + serviceLabel,
	}
	for path, value := range own {
		switch {
		case strings.HasPrefix(path, app) || slices.Contains(ofHost, path):
		case !shared.Has(path) || shared[path] == value:
			shared[path] = value
		case strings.HasPrefix(value, "["):
			shared[path] = api.List(unique(append(shared.Strings(path), own.Strings(path)...))...)
		case path == "spec.stop.grace":
			shared[path] = api.Duration(max(shared.Duration(path), own.Duration(path)))
		case api.Below(path, "spec.labels"):
			at.omit("labels", "it runs in the pod of %s, which has another value for %s", owner, path)
		default:
			at.refuse("network_mode", "it runs in the pod of %s, so both need the same %s", owner, path)
		}
	}
}

// serviceContainers returns the containers of a pod that run services, as opposed to their pre_start hooks.
func serviceContainers(f api.Fields) (names []string) {
	for _, name := range f.Keys("spec.containers") {
		if f.String(api.Child("spec.containers", name)+".role") != host.RoleInit {
			names = append(names, name)
		}
	}
	return names
}

// SharedPod returns the deployment and the container of a service that shares its pod with others. The key is that of the
// deployment which the service would have alone. For any other key, container is "".
func SharedPod(ctx context.Context, c Cluster, key api.Key) (deployment api.Key, container string) {
	all, _ := c.Get(ctx, &apiv1.GetRequest{Kind: key.Kind, Namespace: key.Namespace}) // the caller's next request fails, too
	for _, o := range all.GetObjects() {
		f, name := api.Fields(o.GetFields()), o.GetKey().GetName()
		containers := serviceContainers(f)
		shared := f.Has("spec.labels."+serviceLabel) && f.Has(app+"image") && len(containers) > 1

		switch {
		case name == key.Name && shared:
			return key, "app"
		case name == key.Name:
			return key, ""
		case shared && slices.Contains(containers, guestContainer(key.Name)):
			deployment, container = api.Key{Kind: key.Kind, Namespace: key.Namespace, Name: name}, guestContainer(key.Name)
		}
	}
	return deployment, container
}
