package daemon

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/home"
	"starling.dev/starling/daemon/network"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/feature/containers/images"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/logs/shipping"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/updater"
	"starling.dev/starling/feature/telemetry"
	"starling.dev/starling/feature/telemetry/advisor"
	"starling.dev/starling/feature/telemetry/metrics"
	"starling.dev/starling/feature/upgrade/exemptions"
	"starling.dev/starling/lifecycle"
)

// buildServer creates the server of the API. It serves root, users and other members.
func (d *Daemon) buildServer(context.Context) (err error) {
	d.advisor = advisor.New(d.core, func(ctx context.Context, req *apiv1.MeasureRequest) (telemetry.Result, error) {
		return server.Gather(ctx, d.api, req)
	})
	commitAs := func(author string) func(context.Context, projects.Change, []api.Key) error {
		return func(ctx context.Context, change projects.Change, basis []api.Key) error {
			return server.Commit(ctx, d.api, author, change, basis)
		}
	}
	d.updater = updater.New(updater.Config{Query: d.core.Query, Commit: commitAs(updater.Author), Registry: d.runtime.Images(), Now: time.Now})
	d.trials = &projects.Follower{Query: d.core.Query, Commit: commitAs(projects.Author)}
	d.exemptions = exemptions.Recorder{Core: d.core, Commit: commitAs(exemptions.Author), Log: d.cfg.Logger}
	d.facts.Exempt = d.exemptions.Begin

	d.api, err = server.New(d.serverConfig())
	if err != nil {
		return err
	}
	d.metrics = metrics.NewPort(server.MetricsSource(d.api), d.follower.Directory(), d.cfg.Bind)
	return nil
}

// serverConfig returns the configuration of the API server.
func (d *Daemon) serverConfig() server.Config {
	backups := &home.BackupWriter{Version: d.cfg.Version, Home: d.home, Core: d.core, Vault: d.vault, Addresses: d.mesh.InviteAddresses}
	collectors := d.newCollectors()
	collectors.Doctor = d.newDoctor(collectors.Links)
	return server.Config{
		PlanUpdate: d.updater.Plan,
		Driver:     d.core, Runtime: serverRuntime{d.runtime, d.runtime.Images(), d.pods.NeededImages, d.sleeper},
		Network: d.newServerNetwork(collectors), Members: d.mesh.Transport, Ping: d.mesh.Ping, Elsewhere: d.mesh.Elsewhere,
		Call: d.mesh.Calls.Add, CanCall: d.mesh.Calls.Check,
		Key: d.home.Key, Addresses: d.mesh.InviteAddresses, Logger: d.cfg.Logger.With("part", "api"), Programs: d.programs,
		Releases: d.cfg.releases(), Backup: backups.Write, Vault: d.vault, Volumes: d.volumes, Checks: collectors.Checks(),
		Warn:    func(e lifecycle.Edited) []string { return append(settingFaults(e), d.relays.Warn(d.name(), e)...) },
		WakePod: d.sleeper.Wake, Entrances: d.mesh.Entrances, Trust: d.verifier.Snapshot,
		Traffic: network.Traffic(d.follower), Accesses: network.AccessLog(d.follower), Logs: d.logs,
		Meter: d.meter, Sites: d.follower.Sites, AwaitRequests: d.follower.Requests.AwaitHere, ConfirmDrain: d.follower.ConfirmDrain,
		EnforceMaintenance: d.follower.EnforceMaintenance,
		BeforeDemotion: func(ctx context.Context) error {
			return prepareDemotion(ctx, d.cfg.Data, d.name(), d.runtime.Images())
		},
	}
}

// settingFaults warns of an edit that gives a setting a faulty value.
func settingFaults(r lifecycle.Edited) []string {
	return slices.Concat(images.RegistryFaults(r), shipping.Faults(r))
}

// prepareDemotion checks that a machine can become a member. It gives the loaded images to a manager, since a member's tags don't count.
func prepareDemotion(ctx context.Context, data, machine string, images *imagestore.Store) error {
	if err := home.RefuseRootKey(data, machine); err != nil {
		return err
	}
	if err := imagestore.PassImages(ctx, images); err != nil {
		return api.Errorf(api.Invalid, "%s stays a manager, because its loaded images would be lost: %w; "+
			"make room on another manager, or remove them with `peer image rm`", machine, err)
	}
	return nil
}
