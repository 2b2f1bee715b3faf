package metrics

import dto "github.com/prometheus/client_model/go"

// Family declares a metric.
type Family struct {
	Name string
	Type dto.MetricType
	// Labels are in the order in which they are printed.
	Labels []string
	Help   string
}

func gauge(name string, labels []string, help string) Family {
	return Family{name, dto.MetricType_GAUGE, labels, help}
}

func counter(name string, labels []string, help string) Family {
	return Family{name, dto.MetricType_COUNTER, labels, help}
}

// OfMachine returns the metrics that each machine has of its own.
func OfMachine() []Family {
	machine := []string{"machine"}
	pod := []string{"machine", "namespace", "workload", "pod"}
	container := []string{"machine", "namespace", "workload", "pod", "container"}
	kill := []string{"machine", "namespace", "workload", "pod", "container", "reason"}
	route := []string{"machine", "namespace", "site", "path"}
	volume := []string{"machine", "namespace", "volume"}

	return []Family{
		gauge("go_goroutines", nil, "Number of goroutines of this peer."),
		counter("starling_log_entries_total", nil, "Number of log entries that this peer holds."),
		gauge("starling_actions", nil, "Number of steps that this peer is running."),
		counter("starling_unreadable_changes_total", nil,
			"Number of changes that this peer discarded because no other peer could read them. This indicates a bug."),
		gauge("starling_loop_held", []string{"loop"}, "Number of objects for which this peer delays a loop because its entry budget is used up."),
		gauge("starling_reporter", machine, "Whether this machine serves the metrics of the cluster on its port."),

		counter("starling_machine_cpu_seconds_total", machine, "Time that the machine's cores have worked."),
		gauge("starling_machine_cpu_cores", machine, "Number of the machine's cores."),
		gauge("starling_machine_memory_bytes", machine, "Memory of the machine that new programs can't get."),
		gauge("starling_machine_memory_size_bytes", machine, "Memory that the machine has."),
		counter("starling_machine_network_received_bytes_total", machine, "Bytes received on the default and the advertised link."),
		counter("starling_machine_network_sent_bytes_total", machine, "Bytes sent on the default and the advertised link."),
		gauge("starling_machine_disk_used_bytes", machine, "Used space of the file system with the peer's data."),
		gauge("starling_machine_disk_size_bytes", machine, "Size of the file system with the peer's data."),

		gauge("starling_container_running", container, "Whether the container runs, and neither sleeps nor waits for its restart."),
		counter("starling_container_cpu_seconds_total", container, "Processor time of the container since its start."),
		counter("starling_container_cpu_throttled_seconds_total", container, "Length of the periods in which it used up its processor limit."),
		gauge("starling_container_cpu_limit_cores", container, "Processor limit of the container, if it has one."),
		gauge("starling_container_memory_bytes", container, "Memory of the container, without cached files that the kernel can free at once."),
		gauge("starling_container_memory_limit_bytes", container, "Memory limit of the container, if it has one."),
		counter("starling_container_restarts_total", container, "Number of times that the container was restarted after it exited or failed."),
		counter("starling_container_kills_total", kill, "Number of kills in the container since the peer started, for memory or for disk."),
		counter("starling_pod_freezes_total", pod, "Number of times that a pod with a lease was frozen on this machine, since that ran out."),
		counter("starling_pod_network_received_bytes_total", pod, "Bytes that the pod's containers have received."),
		counter("starling_pod_network_sent_bytes_total", pod, "Bytes that the pod's containers have sent."),

		{"starling_route_request_duration_seconds", dto.MetricType_HISTOGRAM, route, "Time until the answer to a request began."},
		counter("starling_route_errors_total", route, "Number of requests without an answer, or with a status of 500 or more other than 501."),
		gauge("starling_certificate_start_timestamp_seconds", []string{"machine", "namespace", "site"},
			"When the certificate became valid with which the machine serves a site."),
		gauge("starling_certificate_expiry_timestamp_seconds", []string{"machine", "namespace", "site"},
			"When the certificate expires with which the machine serves a site."),

		gauge("starling_volume_used_bytes", volume, "Space that the data of a volume takes at its home."),
		gauge("starling_volume_size_bytes", volume, "Size of a volume, if it has one."),
		gauge("starling_volume_copy_timestamp_seconds", volume, "When the machine's copy of a volume was last current."),
	}
}

// OfCluster returns the metrics that describe the whole cluster.
func OfCluster() []Family {
	step := []string{"kind", "step", "quantile"}
	deployment := []string{"namespace", "deployment"}
	job := []string{"namespace", "workload"} // Prometheus has a label job of its own
	volume := []string{"namespace", "volume"}

	return []Family{
		gauge("starling_objects", []string{"kind", "verdict"}, "Number of objects by kind and state, as seen by this peer."),
		gauge("starling_finding", []string{"severity", "code", "kind", "namespace", "name", "check"}, "A problem of an object. Always 1."),
		gauge("starling_machine_up", []string{"machine"}, "Whether this peer can reach the machine."),
		gauge("starling_machine_ready", []string{"machine"}, "Whether the machine could accept pods when it last reported."),

		gauge("starling_deployment_replicas", deployment, "Number of pods that a deployment should have."),
		gauge("starling_deployment_ready_replicas", deployment, "Number of its ready pods that run their desired revision."),
		gauge("starling_deployment_updated_replicas", deployment, "Number of its pods that run the newest revision."),

		gauge("starling_job_open_runs", job, "Number of the runs of a job that are in progress or queued."),
		gauge("starling_job_failed", job, "Whether the last run that has ended has failed."),
		gauge("starling_job_start_timestamp_seconds", job, "When the last run began, or 0."),
		gauge("starling_job_next_timestamp_seconds", job, "When the next run is scheduled, or 0."),

		gauge("starling_volume_sync_state", []string{"namespace", "volume", "state"},
			"Whether a synchronous volume has the state: in sync, catching up, alone or unknown."),
		gauge("starling_volume_sync_ratio", volume, "How much of a synchronous volume its copy is known to have, from 0 to 1."),
		gauge("starling_backup_success_timestamp_seconds", volume, "When the last successful backup of a volume began, or 0."),
		gauge("starling_backup_due_timestamp_seconds", volume, "When the next backup of a volume is or was due, or 0."),
		gauge("starling_backup_failed", volume, "Whether the last attempt to back up a volume failed."),

		// These quantiles are gauges because their window moves on.
		gauge("starling_step_worked_seconds", step, "Duration of the latest runs of a step in the whole cluster."),
		gauge("starling_step_waited_seconds", step, "Time that the latest runs of a step waited before they started."),
		gauge("starling_step_latest_runs", []string{"kind", "step", "result"}, "Number of the latest results of a step, by outcome."),
		gauge("starling_loop_latest_entries", []string{"loop"}, "Number of the latest results of a loop."),
	}
}
