package metrics

import (
	"time"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

func addCluster(s *scrape, c *peer.Core) {
	for kind, counts := range c.Verdicts() {
		for _, v := range []lifecycle.State{lifecycle.Converged, lifecycle.Progressing, lifecycle.Blocked, lifecycle.Failed} {
			s.set("starling_objects", float64(counts[v]), kind, string(v))
		}
	}

	for _, m := range c.Members() {
		s.setBool("starling_machine_up", m.Alive, m.Name)
	}
	for _, o := range machines(c) {
		s.setBool("starling_machine_ready", o.Select("status.ready").Bool("status.ready"), o.Key.Name)
	}

	addSteps(s, c)
	addDeployments(s, c.Objects("Deployment"))
	addJobs(s, c.Objects("Job"))
	addBackups(s, c.Objects("Volume"))
	addSync(s, c)
}

// addSteps adds quantiles over the latest results, as `peer analyze` shows them.
func addSteps(s *scrape, c *peer.Core) {
	for _, t := range c.Timings(time.Time{}) {
		s.set("starling_step_worked_seconds", t.Worked.P50.Seconds(), t.Kind, t.Step, "0.5")
		s.set("starling_step_worked_seconds", t.Worked.P99.Seconds(), t.Kind, t.Step, "0.99")
		s.set("starling_step_waited_seconds", t.Waited.P50.Seconds(), t.Kind, t.Step, "0.5")
		s.set("starling_step_waited_seconds", t.Waited.P99.Seconds(), t.Kind, t.Step, "0.99")
		s.set("starling_step_latest_runs", float64(t.Runs-t.Failures), t.Kind, t.Step, "done")
		s.set("starling_step_latest_runs", float64(t.Failures), t.Kind, t.Step, "failed")
	}
}

func addDeployments(s *scrape, list []*lifecycle.Object) {
	for _, o := range list {
		status := o.Select("status.replicas", "status.ready", "status.updated")
		s.set("starling_deployment_replicas", float64(status.Int("status.replicas")), o.Key.Namespace, o.Key.Name)
		s.set("starling_deployment_ready_replicas", float64(status.Int("status.ready")), o.Key.Namespace, o.Key.Name)
		s.set("starling_deployment_updated_replicas", float64(status.Int("status.updated")), o.Key.Namespace, o.Key.Name)
	}
}

func addJobs(s *scrape, list []*lifecycle.Object) {
	for _, o := range list {
		status := o.Status()
		started, failed := job.Latest(status)
		s.set("starling_job_open_runs", float64(len(job.Open(status))), o.Key.Namespace, o.Key.Name)
		s.setBool("starling_job_failed", failed, o.Key.Namespace, o.Key.Name)
		s.setTime("starling_job_start_timestamp_seconds", started, o.Key.Namespace, o.Key.Name)
		s.setTime("starling_job_next_timestamp_seconds", status.Time("status.next"), o.Key.Namespace, o.Key.Name)
	}
}

func addBackups(s *scrape, list []*lifecycle.Object) {
	for _, o := range list {
		if !o.Fields.Has("spec.backup.to") {
			continue
		}
		v := volume.Of(o)
		s.setTime("starling_backup_success_timestamp_seconds", v.Status.Time("status.backup.time"), o.Key.Namespace, o.Key.Name)
		s.setTime("starling_backup_due_timestamp_seconds", v.Due(), o.Key.Namespace, o.Key.Name)
		s.setBool("starling_backup_failed", o.Results["backup"].Code != "", o.Key.Namespace, o.Key.Name)
	}
}

func addSync(s *scrape, c *peer.Core) {
	for _, seen := range c.List("Volume") {
		phase, percent := volume.SyncOf(c.Cluster(nil), seen.Object, &seen.Eval)
		if phase == "" {
			continue
		}

		key := seen.Object.Key
		for _, state := range []string{host.SyncInSync, host.SyncCatchingUp, host.SyncAlone, volume.SyncUnknown} {
			s.setBool("starling_volume_sync_state", state == phase, key.Namespace, key.Name, state)
		}
		s.set("starling_volume_sync_ratio", float64(percent)/100, key.Namespace, key.Name)
	}
}

func addProblems(s *scrape, list []finding.Problem) {
	for _, p := range list {
		of := p.Object
		s.set("starling_finding", 1, p.Severity.String(), p.Code, of.Kind, of.Namespace, of.Name, p.Check)
	}
}
