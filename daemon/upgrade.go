package daemon

import (
	"context"
	"errors"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/home"
	"starling.dev/starling/daemon/mesh"
	"starling.dev/starling/feature/upgrade"
	"starling.dev/starling/feature/upgrade/downgrade"
	"starling.dev/starling/peer/engine"
)

func (d *Daemon) buildUpgrader(context.Context) error {
	peers := mesh.UpgradePeers{
		Self: d.home.ID(), Core: d.core, Trust: d.verifier.Snapshot, Paths: d.mesh.Paths(), Membership: d.mesh.Membership,
	}
	d.upgrader = upgrade.New(upgrade.Config{
		Releases: d.cfg.releases(), Process: d.cfg.Process, Self: d.name(), Version: d.cfg.Version,
		Machines: peers.Upgrades, Turned: d.core.Turned, Sources: peers.ReleaseSources, Log: d.cfg.Logger.With("part", "upgrade"),
		Health:  func(ctx context.Context) (*apiv1.HealthResponse, error) { return d.api.Health(ctx, nil) },
		Changed: func() { d.core.Post(context.Background(), engine.Again{Key: d.home.SelfKey(), Step: "inventory"}) },
		Accept:  downgrade.Guard{Core: d.core, Volumes: d.volumes}.Accept,
	})
	d.facts.Upgrade = d.upgrader.Report
	return nil
}

func (d *Daemon) runUpgrader(ctx context.Context) error {
	if err := home.FinishRestore(ctx, d.cfg.Data, d.core); err != nil && ctx.Err() == nil {
		d.cfg.Logger.Warn("the backup's upgrade may resume; `peer upgrade pause` stops it", "error", err)
	}
	err := d.upgrader.Run(ctx)
	if errors.Is(err, upgrade.ErrProbation) {
		d.lengthenLeases(ctx)
	}
	return err
}
