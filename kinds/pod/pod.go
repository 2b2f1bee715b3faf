package pod

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/volume"
)

// The loops of a pod. They own its fields.
const (
	LoopScheduler = "scheduler"
	LoopAdmission = "admission"
	LoopImage     = "image"
	LoopAddress   = "address"
	LoopNetwork   = "network"
	LoopVolume    = "volume"
	LoopContainer = "container"
	LoopReadiness = "readiness"
	LoopData      = "data"
	LoopObjects   = "objects"
)

// Values of spec.onLoss.
const (
	LossReplace  = "replace"
	LossWait     = "wait"
	LossFailover = "failover"
)

// The probes of a container.
const (
	ProbeStartup   = "startup"
	ProbeReadiness = "readiness"
	ProbeLiveness  = "liveness"
)

var table = api.Table{
	Name: "Pod", Plural: "pods", Namespaced: true, Aliases: []string{"po"}, OnMachine: true, HasContainers: true,
	Doc: "A pod is a set of containers that share one machine, one network namespace and one IPv6 address. " +
		"After a change to its spec, only the steps that read the changed fields run again. Most changes restart the pod in place.",
	Fields: slices.Concat(podFields, isolationFields, dockerFields, attributeFields, declaredFields, excludeFields, accessFields,
		shareFields, sleepFields, deviceFields, reservationFields, subpathFields, loopbackFields, oneOffFields, hookFields,
		protocolFields,
		updateFields, volume.Fields("spec.volumes.*")),
	Groups: slices.Concat(podGroups, isolationGroups, excludeGroups, shareGroups, reservationGroups, hookGroups,
		updateGroups, volume.Groups("spec.volumes.*")),
	Rules:    checkPod,
	Complete: complete,
	Moved:    Moved,
}

// portsForm is the advice for ports that are written as in Docker.
const portsForm = "write ports: {http: 80} for the container's port, and hostPorts: {http: 8080} to reach it at port 8080 of its machine"

// Moved says how older fields of a pod's spec, and those of other systems, are written.
var Moved = map[string]string{
	"spec.ports":     "in a container of spec.containers, " + portsForm,
	"spec.objects":   "write dependsOn: [deployment/db] for objects that must be up before the containers start, and bindsTo for those that it also stops with",
	"spec.partition": "write onLoss: replace, wait (before: pinned) or failover (before: leased)",
}

// complete adds the default of spec.onLoss. A pod with volumes waits for its machine, since its
// data is only there.
func complete(f api.Fields) {
	if fields.PodSpec(f).HasOnLoss() {
		return
	}
	f["spec.onLoss"] = api.Str(LossReplace)
	if HasVolumes(f) {
		f["spec.onLoss"] = api.Str(LossWait)
	}
}

// probeKey checks the keys of a container's probes.
var probeKey = api.KeyRule{Name: "probe", Check: func(key string) error {
	names := []string{ProbeStartup, ProbeReadiness, ProbeLiveness}
	if !slices.Contains(names, key) {
		return fmt.Errorf("%q is not a probe; the probes are %s%s", key, strings.Join(names, ", "), api.DidYouMean(key, names))
	}
	return nil
}}

var podGroups = []api.Group{
	{Path: "spec", Doc: "The desired state. People write it. If the pod has a parent, the parent's loop writes it."},
	{Path: "spec.containers", Doc: "The pod's containers, by name; at least one."},
	{Path: "spec.containers.*", Key: api.KeyName, Doc: "One container. The containers of a pod share its address, so their ports must differ."},
	{Path: "spec.containers.*.env", Doc: "Environment variables, by name."},
	{Path: "spec.containers.*.env.*", Key: api.KeyEnv},
	{Path: "spec.containers.*.ports", Doc: "The ports that the container listens on, by name."},
	{Path: "spec.containers.*.ports.*", Key: api.KeyName, Form: portsForm},
	{Path: "spec.containers.*.hostPorts", Doc: "Ports of the machine that are forwarded to the container, by the name of the container's port."},
	{Path: "spec.containers.*.hostPorts.*", Key: api.KeyName},
	{Path: "spec.containers.*.loopbackPorts", Doc: "Ports at 127.0.0.1 of the machine, by the name of the container's port."},
	{Path: "spec.containers.*.loopbackPorts.*", Key: api.KeyName},
	{Path: "spec.containers.*.resources", Doc: "The container's reservations and limits."},
	{Path: "spec.containers.*.mounts", Doc: "Where volumes, configs and secrets are mounted in the container, by name."},
	{Path: "spec.containers.*.mounts.*", Key: api.KeyName, Doc: "The volume of this name in spec.volumes, unless it names a volume, a directory of the machine, a config, a secret or a tmpfs."},
	{Path: "spec.containers.*.probes", Doc: "Health checks that the machine runs against the container. Only changes of the pod's readiness are recorded."},
	{Path: "spec.containers.*.probes.*", Key: probeKey, Doc: "The startup probe runs first; the others begin when it has passed, and if it fails, the container is restarted. The readiness probe decides status.ready. If the liveness probe fails, the container is restarted. Each probe has exactly one of http, tcp, grpc, exec and fromImage."},
	{Path: "spec.require", Doc: "Labels that the machine must have, each with the same value. The label node.hostname is its name, " +
		"and node.arch its processor: amd64 or arm64. A running pod stays if a label is removed."},
	{Path: "spec.require.*", Key: api.KeyLabel},
	{Path: "spec.stop", Doc: "How the pod's containers are stopped."},
	{Path: "spec.network", Doc: "The pod's network settings. A pod always has one IPv6 address. For a server that listens only on " +
		"0.0.0.0, a relay carries up to 4,096 TCP connections and 512 UDP clients of IPv6, but no fragments."},
	{Path: "spec.network.interfaces", Doc: "Additional interfaces, by name, in networks that the pod's machine is attached to. They are outside the cluster's network: Allows, Services and names don't apply to them."},
	{Path: "spec.network.interfaces.*", Key: api.KeyName, Doc: "One interface, with a MAC address that the pod keeps. eth0 always exists and belongs to the cluster's network."},
	{Path: "spec.network.routes", Doc: "Additional routes through these interfaces, by name. The prefixes of their addresses need none."},
	{Path: "spec.network.routes.*", Key: api.KeyName, Doc: "One route."},
	{Path: "spec.volumes", Doc: "Storage that outlives the pod's containers, by name."},
	{Path: "spec.volumes.*", Key: api.KeyName, Doc: "One volume. It becomes the Volume POD-NAME, or DEPLOYMENT-SLOT-NAME, which stays until a person deletes it."},
	{Path: "spec.labels", Doc: "Labels of the pod, for Services, Allows and people to select it."},
	{Path: "spec.labels.*", Key: api.KeyLabel},
	{Path: "spec.parent", Doc: "The parent of the pod, written by the loop that created the pod."},
	{Path: "lifecycle", Doc: "The point of its lifecycle that the pod should reach."},
	{Path: "status", Doc: "The observed state. Each loop writes its own fields."},
	{Path: "status.leases", Doc: "The leases of the pod's volumes, by the volume's identity."},
	{Path: "status.leases.*", Key: api.KeyName},
	{Path: "status.refused", Doc: "Why machines could not take the pod at its last placement, by machine."},
	{Path: "status.refused.*", Key: api.KeyName},
	{Path: "status.refusals", Doc: "Machines that refused the pod because of their own reservations, by machine."},
	{Path: "status.refusals.*", Key: api.KeyName},
	{Path: "status.admission", Doc: "The machine's reservation for the pod."},
	{Path: "status.images", Doc: "The images that the pod runs, by container."},
	{Path: "status.images.*", Key: api.KeyName},
	{Path: "status.resolved", Doc: "The image references that were resolved to digests, by container."},
	{Path: "status.resolved.*", Key: api.KeyName},
	{Path: "status.data", Doc: "The configs and secrets on the pod's machine, by container."},
	{Path: "status.data.*", Key: api.KeyName, Doc: "Those of one container."},
	{Path: "status.objects", Doc: "The state of the objects that the pod requires."},
	{Path: "status.network", Doc: "The pod's network resources on its machine."},
	{Path: "status.network.hostPorts", Doc: "The ports of the machine that are forwarded to the pod, by name."},
	{Path: "status.network.hostPorts.*", Key: api.KeyName},
	{Path: "status.volumes", Doc: "The pod's volumes, by name."},
	{Path: "status.volumes.*", Key: api.KeyName},
	{Path: "status.containers", Doc: "The observed state of the containers, by name."},
	{Path: "status.containers.*", Key: api.KeyName, Doc: "One container."},
	{Path: "status.loops", Doc: "Further fields, by the loop that writes them."},
	{Path: api.LoopStatus(LoopContainer), Doc: "Further facts about the containers."},
}
