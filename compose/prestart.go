package compose

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
)

// A pre_start hook is a whole container, which the loader has completed with the settings of its service. It becomes a service of its
// own, whose success the next hook and its service await. So it is converted like any other, as a job. If it has to run for each pod,
// joinInitContainers then moves it there.

// The extensions of a hook's service. Both have the name of the service that it precedes.
const (
	preStartOf = "x-starling-pre-start-of"
	initOf     = "x-starling-init-of"
)

// lostPreStart is the extension of a service whose hooks are left out. See [needsOtherNetwork].
const lostPreStart = "x-starling-lost-pre-start"

// podSettings lists the settings that an init container shares with its service.
var podSettings = []string{
	"dns", "dns_opt", "dns_search", "domainname", "extra_hosts", "hostname", "label_file", "labels", "mac_address", "network_mode",
	"networks", "pid", "platform", "runtime", "stop_grace_period", "stop_signal", "sysctls",
}

// settings holds those of a service or a hook in the loader's model.
type settings = map[string]any

// expandPreStarts replaces the pre_start hooks in the loader's model with services.
func (p *conversion) expandPreStarts(project string, services map[string]any) error {
	for _, name := range slices.Sorted(maps.Keys(services)) {
		owner, _ := services[name].(settings)
		hooks, _ := owner["pre_start"].([]any)
		delete(owner, "pre_start")
		if deploy, _ := owner["deploy"].(settings); fmt.Sprint(owner["scale"]) == "0" || fmt.Sprint(deploy["replicas"]) == "0" {
			continue // nothing starts
		}
		if needsOtherNetwork(owner, hooks) {
			owner[lostPreStart] = true
			continue
		}

		at, followsInit := place{p, "services." + name}, false
		for i, h := range hooks {
			hook, _ := h.(settings)
			own := fmt.Sprintf("%s-pre-start-%d", name, i+1)
			if services[own] != nil {
				return fmt.Errorf("services.%s.pre_start needs the name of the service %s; rename that", name, own)
			}

			isInit := runsInPod(hook, owner)
			if followsInit && !isInit {
				return fmt.Errorf("services.%s.pre_start: the hooks with per_replica run after the others; write them last", name)
			}
			followsInit = isInit
			if isInit && becomesSidecar(services, name) {
				at.omit("pre_start.per_replica", "a service in the pod of %s waits for its health, so the hook runs once, as a job", name)
				isInit = false
			}

			if isInit {
				sharePod(at, hook, owner)
				hook[initOf] = name
			} else {
				shareVolumes(at, hook, owner)
			}
			hook[preStartOf] = name
			inheritImage(hook, owner, defaultImage(Namespace(project), name))
			dropIdentity(hook, owner)
			precede(hook, owner, own)
			services[own] = hook
		}
	}
	return nil
}

// networkOwner returns the service in the network_mode of a service or a hook, or "".
func networkOwner(s any) string {
	all, _ := s.(settings)
	mode, _ := all["network_mode"].(string)
	if name, shares := strings.CutPrefix(mode, types.ServicePrefix); shares {
		return name
	}
	return ""
}

// needsOtherNetwork reports whether a service has hooks, and it or one of them shares the network of another service. A job would bypass
// that network, which may be a VPN, and an init container would run before it is there.
func needsOtherNetwork(owner settings, hooks []any) bool {
	return slices.ContainsFunc(hooks, func(hook any) bool { return networkOwner(owner) != "" || networkOwner(hook) != "" })
}

// becomesSidecar reports whether a guest of a service waits for its health. The service then starts before the pod's init containers.
func becomesSidecar(services map[string]any, name string) bool {
	for guest, s := range services {
		all, _ := s.(settings)
		dependencies, _ := all["depends_on"].(settings)
		if on, _ := dependencies[name].(settings); on["condition"] != types.ServiceConditionHealthy {
			continue
		}

		for range len(services) { // they may form a cycle
			guest = networkOwner(services[guest])
			if guest == name {
				return true
			}
		}
	}
	return false
}

// runsInPod takes per_replica, and reports whether a hook runs at each start of a pod. That of a scheduled service precedes each run.
func runsInPod(hook, owner settings) bool {
	var typed types.PreStartHook
	_ = loader.Transform(settings{"per_replica": hook["per_replica"]}, &typed) // the schema allows a boolean, or one as text
	delete(hook, "per_replica")
	return typed.PerReplica || owner[scheduleExtension] != nil
}

// sharePod gives a hook the [podSettings] of its service.
func sharePod(at place, hook, owner settings) {
	for _, name := range podSettings {
		if hook["network_mode"] == "none" && (name == "network_mode" || name == "networks") { // one container can do without a network
			continue
		}
		if !reflect.DeepEqual(hook[name], owner[name]) {
			at.omit("pre_start."+name, "the hook runs in the pod of its service, and uses the service's setting")
		}
		delete(hook, name)
		if owner[name] != nil {
			hook[name] = owner[name]
		}
	}
}

// shareVolumes gives a hook the volumes of its service, unless it has its own at their paths.
func shareVolumes(at place, hook, owner settings) {
	own, _ := hook["volumes"].([]any)
	theirs, _ := owner["volumes"].([]any)
	all := slices.Clone(own)
	for _, v := range theirs {
		mount, _ := v.(settings)
		replaces := func(other any) bool { m, _ := other.(settings); return m["target"] == mount["target"] }
		source, _ := mount["source"].(string)

		switch {
		case slices.ContainsFunc(own, replaces):
		case mount["type"] == types.VolumeTypeVolume && source == "":
			at.omit("pre_start", "the hook doesn't see the volume at %s; give that a name, or the hook per_replica: true", mount["target"])
		default:
			all = append(all, maps.Clone(mount)) // its source is resolved in place
		}
	}
	if len(all) > 0 {
		hook["volumes"] = all
	}
}

// inheritImage lets a hook without an image of its own use the build of its service.
func inheritImage(hook, owner settings, built string) {
	if owner["build"] == nil {
		return
	}
	if hook["pull_policy"] == owner["pull_policy"] { // it is about the build
		delete(hook, "pull_policy")
	}
	if image, _ := hook["image"].(string); image == "" {
		hook["image"] = built
	}
}

// dropIdentity takes from a hook the labels, names and addresses by which clients find its service.
func dropIdentity(hook, owner settings) {
	for _, name := range []string{"hostname", "mac_address", "label_file"} {
		if reflect.DeepEqual(hook[name], owner[name]) {
			delete(hook, name)
		}
	}

	var own, theirs types.Labels
	_, _ = loader.Transform(hook["labels"], &own), loader.Transform(owner["labels"], &theirs) // the schema has checked them
	labels := settings{}
	for name, text := range own {
		if inherited, ok := theirs[name]; !ok || inherited != text {
			labels[name] = text
		}
	}
	hook["labels"] = labels

	if hook["network_mode"] != nil && reflect.DeepEqual(hook["networks"], owner["networks"]) { // the two exclude each other
		delete(hook, "networks")
	}
	networks, _ := hook["networks"].(settings)
	inherited, _ := owner["networks"].(settings)
	networks = maps.Clone(networks)
	for name := range networks {
		if reflect.DeepEqual(networks[name], inherited[name]) {
			networks[name] = nil
		}
		hook["networks"] = networks
	}
}

// precede makes a hook run where and when its service would, and makes that service await it. A later hook so awaits the earlier ones.
func precede(hook, owner settings, name string) {
	for _, setting := range []string{"profiles", "depends_on", "x-ipv4-names"} {
		if owner[setting] != nil {
			hook[setting] = owner[setting]
		}
	}
	deploy, _ := owner["deploy"].(settings)
	if placement, _ := deploy["placement"].(settings); placement["constraints"] != nil {
		hook["deploy"] = settings{"placement": settings{"constraints": placement["constraints"]}}
	}

	awaited := settings{name: settings{"condition": types.ServiceConditionCompletedSuccessfully, "required": true}}
	earlier, _ := owner["depends_on"].(settings)
	maps.Copy(awaited, earlier)
	owner["depends_on"] = awaited
}

// withPreStarts returns the names of some services, and those of their hooks.
func withPreStarts(project *types.Project, names []string) []string {
	all := slices.Clone(names)
	for name, s := range project.AllServices() {
		if owner, isHook := s.Extensions[preStartOf].(string); isHook && slices.Contains(names, owner) {
			all = append(all, name)
		}
	}
	return all
}

// joinInitContainers moves the hooks that run in the pods of their services there, and removes their jobs and their services.
func (p *conversion) joinInitContainers() {
	for _, name := range p.source.ServiceNames() {
		hook := p.source.Services[name]
		ownerName, _ := hook.Extensions[initOf].(string)
		owner, isInit := p.source.Services[ownerName]
		job, shared := p.workload(hook), p.Objects[p.workload(owner)]
		if !isInit || shared == nil {
			continue
		}

		container := fmt.Sprintf("pre-start-%02s", name[strings.LastIndex(name, "-")+1:]) // they run in the order of their names
		addInitContainer(p.Objects[job], api.Child("spec.containers", container)+".", shared)
		if rest := without(shared.Strings("spec.dependsOn"), []string{job.String()}); len(rest) > 0 {
			shared["spec.dependsOn"] = api.List(rest...)
		} else {
			delete(shared, "spec.dependsOn")
		}

		delete(p.Objects, job)
		delete(p.Objects, p.key("Service", name))
		delete(p.source.Services, name)
		delete(owner.DependsOn, name)
	}
}

// addInitContainer copies the container of a job to the path at of a pod. It gets those mounts of app at whose paths it has none.
func addInitContainer(job api.Fields, at string, shared api.Fields) {
	taken := map[string]bool{}
	for _, name := range job.Keys(app + "mounts") {
		taken[job.String(api.Child(app+"mounts", name)+".path")] = true
	}
	for _, name := range shared.Keys(app + "mounts") {
		mount := api.Child("mounts", name)
		if taken[shared.String(app+mount+".path")] {
			continue
		}

		copied := mount
		if job.Has(app + mount + ".path") { // another path has given the same name
			copied += "-of-app"
		}
		for field, value := range shared.Sub(app + mount) {
			shared[at+copied+"."+field] = value
		}
	}

	joinContainer(job, at, shared)
	shared[at+"role"] = api.Str(host.RoleInit)
}

// credentialsLabel holds a version of the credentials that a pre_start job gets. Its service restarts for a changed one, so it runs again.
const credentialsLabel = "spec.labels.compose-credentials"

// labelPreStartCredentials sets that label. A generated value counts as unchanged, since it is not known at the first apply.
func (p *conversion) labelPreStartCredentials() {
	for _, s := range p.source.Services {
		if s.Extensions[preStartOf] == nil {
			continue
		}

		f := p.Objects[p.workload(s)]
		var values []string
		for _, use := range pod.SecretUses(p.Namespace, f) {
			isKept := slices.Contains(p.vars.stored.names, use.Name) && !p.vars.stored.secret.Has(api.Child(secret.Generate, use.Name))
			isGiven := isKept || p.newValues().Has(api.Child(secret.Values, use.Name))
			if secret.IsVariables(use.Secret) && secret.NamesCredential(use.Name) && isGiven {
				values = append(values, p.afterApply(referenceTo(use.Name)))
			}
		}
		if len(values) > 0 {
			f[credentialsLabel] = api.Str(p.vars.version(api.List(unique(values)...)))
		}
	}
}
