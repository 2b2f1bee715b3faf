package pod

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/netstack"
)

// FieldAlias is true in the spec of a pod that has an IPv4 alias.
const FieldAlias = "spec.network.alias"

const fieldMaxRestarts = "spec.maxRestarts"

var podFields = []api.Field{
	{Path: "spec.containers.*.image", Type: api.TypeString, Required: true,
		Doc: "The image, with a tag or digest. Images that begin with localhost/ are never pulled; load them with `peer image load`."},
	{Path: "spec.containers.*.refresh", Type: api.TypeString,
		Doc: "Any text, such as a time. When it is new to the pod, the image's tag is looked up in its registry again. " +
			"The container restarts only if the image differs. " +
			"In its pods, a deployment or a job appends the revision and its digest, once a manager has resolved that; until then, " +
			"each new pod on a member looks the tag up. If the registry fails, a machine that has the image runs " +
			"that one. The last ten changes of images are remembered for rollbacks."},
	{Path: "spec.containers.*.role", Type: api.TypeString, Enum: []string{host.RoleInit, host.RoleSidecar},
		Doc: "A sidecar starts first and stops last, and ends when the containers without a role have ended. Other containers start only while its startup and readiness probes pass. " +
			"Init containers run next, in the order of their names, and each must succeed. One runs again when it changes, when the pod moves, after a power cut, and after `peer restart`."},
	{Path: "spec.containers.*.command", Type: api.TypeStrings,
		Doc: "Replaces the image's entrypoint. Its words may have references, like env. Every user of the machine can list " +
			"them with their values."},
	{Path: "spec.containers.*.args", Type: api.TypeStrings,
		Doc: "Replaces the image's default arguments. They may have references, like command."},
	{Path: "spec.containers.*.env.*", Type: api.TypeString,
		Doc: "The value of one environment variable. ${secret/db:password} and ${config/app:level} in it stand for those values; $${secret/ and $${config/ are plain text."},
	{Path: "spec.containers.*.workdir", Type: api.TypeString,
		Doc: "The working directory of the command. By default, the image's."},
	{Path: "spec.containers.*.user", Type: api.TypeString,
		Doc: "The user that runs the command, as USER or USER:GROUP, by name or number. By default, the image's."},
	{Path: "spec.containers.*.ports.*", Type: api.TypePort,
		Doc: "A port that the container listens on. Clients connect to it at the pod's address, without any mapping."},
	{Path: "spec.containers.*.hostPorts.*", Type: api.TypePort,
		Doc: "A port of the machine that is forwarded to the container's port of this name, at all addresses of the machine. " +
			"It obeys the machine's firewall, and has the protocols of spec.protocols. " +
			"Only one pod on a machine can have it. At 127.0.0.1 and ::1 it works while the peer runs, " +
			"UDP only on the pod's own machine. A program that listens there first keeps the port."},
	{Path: "spec.containers.*.resources.cpu", Type: api.TypeCPU,
		Doc: "The container's limit in cores, which is also reserved unless reserve.cpu is lower. " +
			"By default, it has no reservation and no limit."},
	{Path: "spec.containers.*.resources.memory", Type: api.TypeBytes,
		Doc: "The container's memory limit, which is also reserved unless reserve.memory is lower. A container that uses more is killed. " +
			"By default, it has no reservation and no limit, and is among the first to be killed when the machine runs out of memory."},
	{Path: "spec.containers.*.resources.processes", Type: api.TypeInt, Computed: "2048",
		Doc: "The maximum number of processes and threads in the container."},
	{Path: "spec.containers.*.resources.disk", Type: api.TypeBytes,
		Doc: "The limit for the files that the container writes outside of its mounts. They are measured every few seconds, and a container with more is killed. By default, it has no limit."},
	{Path: "spec.containers.*.resources.logs", Type: api.TypeBytes, Computed: "4Mi",
		Doc: "How much of the container's output its machine keeps."},
	{Path: "spec.containers.*.mounts.*.path", Type: api.TypeString, Required: true,
		Doc: "The absolute path of the mount in the container."},
	{Path: "spec.containers.*.mounts.*.readonly", Type: api.TypeBool, Default: "false",
		Doc: "Whether the volume is read-only in the container. Configs and secrets always are."},
	{Path: "spec.containers.*.mounts.*.volume", Type: api.TypeString,
		Doc: "A Volume of the same namespace. All pods that mount it run on its machine."},
	{Path: "spec.containers.*.mounts.*.machine", Type: api.TypeString,
		Doc: "A directory or file of the machine on which the pod happens to run. It must exist, and is never copied, moved or deleted. Choose the machine with spec.require."},
	{Path: "spec.containers.*.mounts.*.config", Type: api.TypeString,
		Doc: "A config of the same namespace, instead of a volume. Each of its values and files is a file in the directory. If the mount also names a volume, new and changed files are copied into that before the container starts."},
	{Path: "spec.containers.*.mounts.*.secret", Type: api.TypeString,
		Doc: "A secret of the same namespace, instead of a volume. Each of its values is a file in the directory. If the mount also names a volume, they are copied into that, and so onto a disk."},
	{Path: "spec.containers.*.mounts.*.file", Type: api.TypeString,
		Doc: "Mounts only this value or file of the config or secret, as a file."},
	{Path: "spec.containers.*.mounts.*.unpack", Type: api.TypeBool, Computed: "false",
		Doc: "Whether the values of the config or secret are zip archives in base64, whose files are mounted: at most 32Mi and 10,000 files. With file, the archive must contain a file of its own name."},
	{Path: "spec.containers.*.mounts.*.executable", Type: api.TypeStrings,
		Doc: "The files of the config or secret that are executable."},
	{Path: "spec.containers.*.mounts.*.fromImage", Type: api.TypeBool, Computed: "true",
		Doc: "Whether an empty volume gets the files and the owner that the image has at the path."},
	{Path: "spec.containers.*.mounts.*.tmpfs", Type: api.TypeBytes,
		Doc: "The size of a directory in memory, which is empty at each start and counts as the container's memory. 0 means half of the machine's."},
	{Path: "spec.containers.*.onChange", Type: api.TypeString, Computed: "restart",
		Doc: "What happens when a mounted config or secret changes: restart, none (its files are replaced), or a signal such as SIGHUP, which the container gets after that. A changed variable or single file always restarts it."},
	{Path: "spec.containers.*.probes.*.http", Type: api.TypeString,
		Doc: "Sends an HTTP request to this port and path of the pod, as in :8080/ready. A status of 200 to 399 is a success."},
	{Path: "spec.containers.*.probes.*.tcp", Type: api.TypePort,
		Doc: "Opens a TCP connection to this port of the pod."},
	{Path: "spec.containers.*.probes.*.grpc", Type: api.TypePort,
		Doc: "Calls the gRPC health service (grpc.health.v1) at this port of the pod. SERVING is a success."},
	{Path: "spec.containers.*.probes.*.exec", Type: api.TypeStrings,
		Doc: "Runs this command in the container. Exit code 0 is a success. Its words may have references; a change of those " +
			"restarts the container."},
	{Path: "spec.containers.*.probes.*.fromImage", Type: api.TypeString, Enum: []string{ImageCheck, ImageCommand},
		Doc: "Runs the image's HEALTHCHECK, and passes if there is none. With check, the image also sets period, timeout and failures. With command, it doesn't."},
	{Path: "spec.containers.*.probes.*.period", Type: api.TypeDuration, Default: `"10s"`,
		Doc: "The time between two probes. Until the first success, probes follow sooner: after 100ms, 200ms, 400ms, up to the period."},
	{Path: "spec.containers.*.probes.*.timeout", Type: api.TypeDuration, Default: `"1s"`,
		Doc: "The time limit for one probe."},
	{Path: "spec.containers.*.probes.*.failures", Type: api.TypeInt, Default: "3",
		Doc: "How many consecutive failures make the probe fail. For a startup probe, this is the number of periods that the container may take to start."},
	{Path: "spec.containers.*.probes.*.successes", Type: api.TypeInt, Default: "1",
		Doc: "How many consecutive successes make the probe pass."},
	{Path: "spec.require.*", Type: api.TypeString,
		Doc: "The value that the machine's label must have."},
	{Path: "spec.spread", Type: api.TypeString,
		Doc: "A label of machines, such as zone. The pods of one parent are spread evenly over its values when they are placed."},
	{Path: fieldApart, Type: api.TypeString,
		Doc: "The name of a group, such as etcd. The pods of a namespace with the same name never share a machine; a pod waits instead. " +
			"Without it, pods with the same image only prefer different machines."},
	{Path: "spec.dependsOn", Type: api.TypeStrings,
		Doc: "Objects that must be up before the pod's containers start. Running containers are not affected when one of them goes " +
			"down. A job is up when it has succeeded. A deployment is up once all its pods were ready with its newest revision, and " +
			"while one is. KIND/NAME means the namespace default; otherwise write KIND/NAMESPACE/NAME. If they are stopped, " +
			"deleted or drained together with the pod, their pods wait for its end: for twice its stop.grace and the time of its preStop " +
			"hooks, plus 10s, or plus 3m in a drain. These times add up along a chain, to 10m at most."},
	{Path: whenStarted, Type: api.TypeStrings,
		Doc: "Those objects of dependsOn that need not be ready. It is enough that one of their pods runs."},
	{Path: "spec.bindsTo", Type: api.TypeStrings,
		Doc: "Objects that the pod starts and stops with. The pod requires them, and stops while one of them is stopped, being deleted or missing."},
	{Path: "spec.restart", Type: api.TypeString, Default: `"always"`,
		Enum: []string{host.RestartAlways, host.RestartOnFailure, host.RestartOnInterruption, host.RestartNever},
		Doc: "Whether a container that exited is started again. After a failure, the pause doubles from a second to a minute. With " +
			"always, an exit with 0 after 5s, or 1m if it has ports, is no failure and has no pause, unless its probes had kept the pod " +
			"unready. Restarts every 2s or faster are slowed down with EntriesSpent. With on-interruption, a container that has ended by " +
			"itself, or for lack of memory, stays down. One that went down with its machine or its lease starts again. " +
			"An edit that returns to the version which has last succeeded does not repeat it."},
	{Path: fieldMaxRestarts, Type: api.TypeInt, Computed: "no limit",
		Doc: "With restart: on-failure, how often a container that has failed is started again. It then stays down. " +
			"The count is reset when the container changes, the pod moves, its machine loses power, and after `peer restart`. " +
			"Sidecars, and restarts by a probe, have no limit."},
	{Path: "spec.stop.signal", Type: api.TypeString, Computed: "the image's STOPSIGNAL, or SIGTERM",
		Doc: "The signal that asks a container to exit."},
	{Path: "spec.stop.grace", Type: api.TypeDuration, Default: `"10s"`,
		Doc: "How long a container may take to exit after its stop signal, before it is killed. Before that signal and the preStop " +
			"hooks, the open requests of sites get as long again."},
	{Path: "spec.onLoss", Type: api.TypeString, Enum: []string{LossReplace, LossWait, LossFailover},
		Computed: "replace, or wait for a pod with volumes",
		Doc: "What happens when the pod's machine is silent. With replace, the pod runs elsewhere after its grace. With wait, it waits until the machine is back or a person decides. " +
			"If it also writes to a directory of the machine, or reads one and requires that machine by name, " +
			"it stays there through a drain or a stop. " +
			"With failover, it runs elsewhere when its lease has ended, so it never runs twice at the same time: it stops when its " +
			"machine can't renew the lease. It is frozen then, goes on if the lease returns within 15s and no other machine has had it, " +
			"and is killed otherwise. A pod with volumes fails over only if all of them have copies. If you stop or delete a pod " +
			"with failover on a silent machine, no other takes its place until that machine is back or removed. " +
			"With wait or failover, the pods of a deployment that was deleted and created again also wait for the earlier ones."},
	{Path: "spec.grace", Type: api.TypeDuration, Default: `"30s"`,
		Doc: "How long the pod's machine may be silent before the pod is replaced. It begins when the silence is noticed, after about 7s. " +
			"A grace below 9s begins after 2.5s if the machine's kernel does not answer either, unless that machine can't be dialed " +
			"directly. It also shortens a lease from 15s to the grace plus 6s, if a round of the voters takes less than 90ms. " +
			"After the majority of the voters was lost, silent machines get as long as that lasted to reconnect, at most 30s."},
	{Path: "spec.network.ipv4", Type: api.TypeString, Default: `"masquerade"`,
		Enum: []string{netstack.IPv4Masquerade, netstack.IPv4CLAT, netstack.IPv4None},
		Doc: "How the pod reaches the IPv4 internet. With masquerade, it has a private IPv4 address. With clat, it has IPv6 only, and " +
			"IPv4 is translated. In both cases its connections leave from its machine's address. With none, it has no IPv4."},
	{Path: "spec.network.ipv4Names", Type: api.TypeBool, Computed: "false",
		Doc: "Whether the names of services and deployments also have IPv4 addresses in this pod, for clients without IPv6. A relay " +
			"carries their TCP and UDP. It doesn't work with runsc or kata. The relay accepts a connection before it has reached " +
			"the service, so a port check finds every port open. Names of single pods have no such address."},
	{Path: FieldAlias, Type: api.TypeBool, Computed: "false",
		Doc: "Whether the pod has an IPv4 alias: an address of its own that means the same in all pods with an alias. It finds " +
			"them, and their services, under such addresses. Its gateway is 192.0.0.7. Routes that a container changes stay until " +
			"the pod stops or moves."},
	{Path: "spec.network.nameservers", Type: api.TypeStrings, Computed: "those of the machine",
		Doc: "The addresses of the name servers that the machine asks for this pod about names outside of the cluster. " +
			"Their answers are not cached. If they are pods, or this pod has an alias, the queries leave from its own network, " +
			"except those to loopback and link-local addresses."},
	{Path: "spec.network.publish", Type: api.TypeBool, Computed: "false",
		Doc: "Whether all other machines forward the pod's host ports to it while it is ready, unless they use these ports " +
			"themselves. For IPv4 clients, they do so only while their peers run."},
	{Path: FieldPortRanges, Type: api.TypeStrings,
		Doc: "Ranges of host ports: 10000-20000, or 30000-30999:10000-10999 with the pod's ports last. They don't answer at localhost."},
	{Path: "spec.network.interfaces.*.attach", Type: api.TypeString, Required: true,
		Doc: "A link of the pod's machine. If it is a bridge, the pod becomes a port of it. On any other link the pod gets a " +
			"macvlan interface, which reaches everything there except its own machine. The scheduler ignores links, so that a short " +
			"outage moves no pods; require a label of the connected machines."},
	{Path: "spec.network.interfaces.*.addresses", Type: api.TypeStrings,
		Doc: "The pod's addresses on the interface, with their prefix lengths: [192.0.2.7/24, \"2001:db8::7/64\"]. Starling does not check whether they are free."},
	{Path: "spec.network.interfaces.*.mtu", Type: api.TypeInt, Unit: "bytes", Computed: "that of the machine's link",
		Doc: "The MTU of the interface."},
	{Path: "spec.network.routes.*.to", Type: api.TypeString, Required: true,
		Doc: "The destination prefix, as in 198.51.100.0/24. The IPv6 default route belongs to the cluster; 0.0.0.0/0 needs ipv4: none."},
	{Path: "spec.network.routes.*.via", Type: api.TypeString,
		Doc: "The next hop: a link-local address, or one in a prefix of the interface. By default, the destination is on the link itself."},
	{Path: "spec.network.routes.*.interface", Type: api.TypeString, Required: true,
		Doc: "The interface, one of spec.network.interfaces."},
	{Path: "spec.runtime", Type: api.TypeString, Enum: []string{"crun", "kata", "runc", "runsc", "youki"},
		Doc: "The OCI runtime, one of the machine's status.runtimes. By default, the machine's default runtime."},
	{Path: "spec.labels.*", Type: api.TypeString,
		Doc: "The value of one label."},
	{Path: "spec.parent.object", Type: api.TypeString, Owner: api.OwnerParent,
		Doc: "The object whose loop created the pod and owns its spec. Edit the parent instead. Pods that a person created have none."},
	{Path: "spec.parent.id", Type: api.TypeString, Owner: api.OwnerParent,
		Doc: "The identity of the parent, which a later object of the same name does not have."},
	{Path: "spec.parent.pins", Type: api.TypeStrings, Owner: api.OwnerParent,
		Doc: "The versions of the configs and secrets that the pod uses. Its parent changes them within the bounds of a rollout. Without them, the pod uses the current versions."},
	{Path: FieldTicket, Type: api.TypeString, Owner: api.OwnerParent,
		Doc: "The attempt of a job that the pod makes. It starts at most once."},
	{Path: FieldMachine, Type: api.TypeString, Owner: api.OwnerParent,
		Doc: "The only machine for the pod, if its parent has one on each."},
	{Path: "spec.parent.slot", Type: api.TypeInt, Owner: api.OwnerParent,
		Doc: "The pod's number among its parent's pods, counted from 0."},
	{Path: "spec.parent.revision", Type: api.TypeInt, Owner: api.OwnerParent,
		Doc: "The revision of the parent that the pod's spec comes from."},

	{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady, api.TargetRunning, api.TargetStopped},
		Doc: "The pod's target. `peer switch` writes it. A stopped pod keeps its machine, its address and its volumes."},
	{Path: "lifecycle.from", Type: api.TypeString,
		Doc: "The last target that the pod reached. A cancelled switch returns to it. `peer switch` writes it."},
	{Path: "lifecycle.mode", Type: api.TypeString, Enum: api.SwitchModes,
		Doc: "Whether another switch may replace this one (replace, the default) or not (irreversible). `peer switch --mode` writes it."},
	{Path: "lifecycle.skip", Type: api.TypeStrings,
		Doc: "Steps that the switch skips. On the way up they count as done, on the way down as undone. `peer switch --skip` writes it."},
	{Path: FieldPrefer, Type: api.TypeString,
		Doc: "A machine to which the pod moves if it fits there, within the bounds of its deployment. `peer machine balance` writes it."},
	{Path: "lifecycle.restart", Type: api.TypeInt, Default: "0",
		Doc: "A counter that `peer restart` increments. When it changes, the containers restart in place."},
	fieldRestore, fieldHalted,

	{Path: "status.machine", Type: api.TypeString, Owner: LoopScheduler,
		Doc: "The machine on which the pod is placed."},
	{Path: "status.refused.*", Type: api.TypeString, Owner: LoopScheduler,
		Doc: "Why this machine could not take the pod, with the required and available amounts."},
	{Path: "status.refusals.*", Type: api.TypeString, Owner: LoopAdmission,
		Doc: "Why the machine refused the pod after its placement, with the amounts. The pod avoids this machine until it has more capacity."},
	{Path: "status.admission.machine", Type: api.TypeString, Owner: LoopAdmission,
		Doc: "The machine that admitted the pod."},
	{Path: "status.admission.cpu", Type: api.TypeCPU, Owner: LoopAdmission,
		Doc: "The cores that the machine reserved."},
	{Path: "status.admission.memory", Type: api.TypeBytes, Owner: LoopAdmission,
		Doc: "The memory that the machine reserved."},
	{Path: "status.images.*", Type: api.TypeString, Owner: LoopImage,
		Doc: "The digest of the image that the container runs."},
	{Path: "status.resolved.*", Type: api.TypeString, Owner: LoopImage,
		Doc: "The image reference that was resolved to the digest, which stays until the reference changes, or until `peer update`."},
	{Path: "status.objects.waits", Type: api.TypeString, Owner: LoopObjects,
		Doc: "The object that the pod waits for."},
	{Path: "status.data.*.fixed", Type: api.TypeString, Owner: LoopData,
		Doc: "The version of the values that the container gets at its start."},
	{Path: "status.data.*.live", Type: api.TypeString, Owner: LoopData,
		Doc: "The version of the files that are replaced while the container runs."},
	{Path: "status.objects.met", Type: api.TypeBool, Owner: LoopObjects,
		Doc: "Whether all required objects were up when the pod started."},
	{Path: "status.address", Type: api.TypeString, Owner: LoopAddress,
		Doc: "The pod's random IPv6 address. It survives restarts in place."},
	{Path: "status.network.namespace", Type: api.TypeString, Owner: LoopNetwork,
		Doc: "The path of the pod's network namespace on its machine."},
	{Path: "status.network.hostPorts.*", Type: api.TypePort, Owner: LoopNetwork,
		Doc: "A port of the machine that is forwarded to the pod's port of this name."},
	{Path: "status.volumes.*", Type: api.TypeString, Owner: LoopVolume,
		Doc: "The version of the data that the containers use."},
	{Path: "status.leases.*", Type: api.TypeInt, Owner: LoopVolume,
		Doc: "The fencing token of the lease."},
	{Path: "status.containers.*.id", Type: api.TypeString, Owner: LoopContainer,
		Doc: "The container's ID in containerd."},
	{Path: "status.containers.*.pid", Type: api.TypeInt, Owner: LoopContainer,
		Doc: "The process ID of the container's first process, on the machine. It is not updated when the pod wakes from sleep."},
	{Path: "status.containers.*.started", Type: api.TypeTime, Owner: LoopContainer,
		Doc: "When the container was last started."},
	{Path: "status.containers.*.restarts", Type: api.TypeInt, Owner: LoopContainer,
		Doc: "How many times the container was restarted because it exited, failed a probe, or filled the disk. " +
			"An exit with 0 that is no failure does not count."},
	{Path: "status.containers.*.exit", Type: api.TypeInt, Owner: LoopContainer,
		Doc: "The exit code of a container that exited and won't be restarted."},
	{Path: "status.containers.*.overDisk", Type: api.TypeBool, Owner: LoopContainer,
		Doc: "Whether the container exited because it exceeded resources.disk."},
	{Path: "status.containers.*.unmounted", Type: api.TypeStrings, Owner: LoopContainer,
		Doc: "The paths that the image declares as a VOLUME, and that have no mount. Their files are kept in the Volume " +
			"NAME-image-volumes, for which the pod's name counts as in spec.volumes. Those of a job's pod, a one-off pod or the " +
			"additional pod of a rollout end with it."},
	{Path: "status.mounted", Type: api.TypeStrings, Owner: LoopContainer,
		Doc: "The volumes with which the containers were started."},
	{Path: "status.confidential", Type: api.TypeBool, Owner: LoopContainer,
		Doc: "Whether a container has got a secret. The status then masks the values in the pod's output, or quotes none of it."},
	{Path: "status.setting", Type: api.TypeString, Owner: LoopContainer,
		Doc: "A hash of the machine and the volumes with which a job's pod was started. The pod fails if they change."},
	{Path: "status.fence", Type: api.TypeInt, Owner: LoopContainer,
		Doc: "The fencing token of a leased pod. It increases each time another machine gets the lease. Containers read it from STARLING_FENCE."},
	{Path: "status.running", Type: api.TypeBool, Owner: LoopContainer,
		Doc: "Whether all containers run that should."},
	{Path: "status.ready", Type: api.TypeBool, Owner: LoopReadiness,
		Doc: "Whether the pod runs and its readiness probes pass."},
}
