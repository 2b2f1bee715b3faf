package local

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/volumes"
	"starling.dev/starling/daemon"
	"starling.dev/starling/daemon/systemd"
	"starling.dev/starling/deploy"
	"starling.dev/starling/netstack/linux/firewall"
)

const leaveHelp = `Leave moves this machine's pods, volumes and loaded images to other machines, revokes the machine's key,
and stops the service if the peer was installed as one. With --now, volumes and images stay behind.
A voter gives up its seat first, and waits until the others decide without it.
A member can't move anything, so run "peer machine drain NAME" on a manager first.
With --purge, leave also stops a peer that runs in the foreground, and removes the peer's data on this machine: keys,
log, containers, networks and volumes. It first names each volume of which this machine may have the only or the newest
data, and asks. Without a terminal, it needs --yes for that.

It gives up after one to two minutes without progress. The program stays, and so do the firewall rules that you added.`

// leaveCommand removes this machine from its cluster.
func leaveCommand(parts *command.Parts) *cobra.Command {
	f := &daemonFlags{build: parts.Build}
	var purges, now, agreed bool
	c := &cobra.Command{
		Use:   "leave",
		Short: "Leave the cluster",
		Long:  leaveHelp,
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, err := f.config(c.ErrOrStderr())
			if err != nil {
				return err
			}
			var p *purge // nil without --purge
			if purges {
				p = &purge{term: parts.Term, agreed: agreed}
			}

			daemon.EndStuckPeer(c.Context(), cfg)
			if daemon.CheckClone(cfg) != nil {
				fmt.Fprintln(c.ErrOrStderr(), "This computer is a clone. The original stays in the cluster; don't remove that machine.")
			} else if err := leave(c, cfg, now, p); err != nil {
				return err
			}
			if p == nil {
				return systemd.Uninstall(c.Context(), cfg.Data)
			}
			return p.erase(c, cfg)
		},
	}
	f.addPlaces(c)
	c.Flags().BoolVarP(&agreed, "yes", "y", false, "with --purge: don't ask before erasing the only data of a volume")
	c.Flags().BoolVar(&purges, "purge", false, "remove all data of the peer on this machine")
	c.Flags().BoolVar(&now, "now", false, "don't wait until this machine's pods have moved, and abandon their volumes")
	return c
}

// erase removes the service, and the peer's data.
func (p *purge) erase(c *cobra.Command, cfg daemon.Config) error {
	if !p.confirmed {
		if err := p.confirm(c.Context(), storedData(cfg.Data), "nothing was erased"); err != nil {
			return err
		}
	}
	if err := systemd.Uninstall(c.Context(), cfg.Data); err != nil {
		return err
	}
	if err := daemon.Stop(c.Context(), cfg); err != nil {
		return err
	}
	if err := daemon.Purge(c.Context(), cfg); err != nil {
		return err
	}

	fmt.Fprintln(c.OutOrStdout(), "The peer's data on this machine is removed.")
	fmt.Fprintln(c.ErrOrStderr(), "If you opened the firewall for the peer, as `peer doctor --fix` does, those rules remain.")
	if saved := firewall.Saved("/"); saved != "" {
		fmt.Fprintf(c.ErrOrStderr(), "warning: %s has the peer's tables, which would block forwarding and ports after the next boot; "+
			"delete the tables whose names begin with starling from that file\n", saved)
	}
	return nil
}

// leave asks the running peer to leave the cluster. If no peer runs, it does nothing but print a hint. p may be nil.
func leave(c *cobra.Command, cfg daemon.Config, now bool, p *purge) error {
	peer := client.New(cfg.Socket)
	defer peer.Close()
	got, err := peer.Machines(c.Context(), &apiv1.MachinesRequest{})
	var none *client.NoPeerError
	isStopped := errors.As(err, &none)
	if (isStopped && daemon.HasLeft(cfg)) || (err == nil && got.Self() == nil) {
		fmt.Fprintln(c.OutOrStdout(), "This machine is already out of the cluster.")
		return nil
	}
	if isStopped {
		fmt.Fprintln(c.ErrOrStderr(), "No peer is running here, so the other machines don't know that this one left. Run `peer machine remove NAME` on one of them.")
		return nil
	}
	if err != nil {
		return err
	}
	if !now && len(got.GetMachines()) > 1 {
		err = vacate(c, peer, got, p)
	} else if p != nil {
		asking, cancel := context.WithTimeout(c.Context(), time.Minute)
		defer cancel()
		left, unknown := leftBehind(asking, peer, got)
		if unknown != nil { // a damaged peer, or one with a hanging disk, must still be able to leave
			left = storedData(cfg.Data)
		}
		err = p.confirm(c.Context(), left, "this machine has not left, and nothing was erased")
	}
	if err != nil {
		return err
	}
	if got, err = peer.Machines(c.Context(), &apiv1.MachinesRequest{}); err != nil { // the connections after the drain
		return err
	}
	if _, err := peer.RemoveMachine(c.Context(), &apiv1.RemoveMachineRequest{Self: true, Reason: "it left"}); err != nil {
		return err
	}

	said := "This machine has left the cluster."
	if p == nil {
		said += " If the peer runs in the foreground, you can stop it now."
	}
	fmt.Fprintln(c.OutOrStdout(), said)
	if name := got.Self().GetName(); !reachesManager(got.GetMachines()) {
		fmt.Fprintf(c.ErrOrStderr(), "No manager was connected. If a manager still lists %s, run `peer machine remove %[1]s` there.\n", name)
	}
	return nil
}

// vacate moves this machine's pods, volumes and images to others, and names the data that stays. p may be nil.
func vacate(c *cobra.Command, peer *client.Client, machines *apiv1.MachinesResponse, p *purge) error {
	if err := drainSelf(c, peer, machines.Self()); err != nil {
		return err
	}
	if err := deploy.PassImages(c.Context(), peer); err != nil {
		return fmt.Errorf("this machine is drained but has not left: %w; add --now to abandon its images", err)
	}
	left, err := leftBehind(c.Context(), peer, machines)
	if err != nil {
		return err
	}
	if p != nil {
		return p.confirm(c.Context(), left, "this machine is drained but has not left, and nothing was erased")
	}

	for _, d := range left {
		fmt.Fprintf(c.ErrOrStderr(), "%s/%s of %s (%s) stays behind in %s\n",
			d.GetMachine(), d.GetName(), client.KeyOf(d.GetKey()), d.GetRole(), d.GetDir())
	}
	return nil
}

// leftBehind returns the data on this machine that may exist nowhere else.
func leftBehind(ctx context.Context, peer *client.Client, machines *apiv1.MachinesResponse) ([]*apiv1.VolumeData, error) {
	left, err := volumes.LeftBehind(ctx, peer, machines.Self().GetName())
	if err == nil && machines.Self().IsMember() {
		left = withoutSpareCopies(ctx, peer, machines.GetMachines(), left)
	}
	return left, err
}

// reachesManager reports whether this machine is connected to another manager, or there is none. Members don't pass a departure on.
func reachesManager(all []*apiv1.MachineInfo) bool {
	managers := slices.DeleteFunc(slices.Clone(all), func(m *apiv1.MachineInfo) bool { return m.GetSelf() || m.IsMember() })
	return len(managers) == 0 || slices.ContainsFunc(managers, (*apiv1.MachineInfo).GetConnected)
}

// withoutSpareCopies drops the copies of volumes that work on another machine. A member can't list the data there.
func withoutSpareCopies(ctx context.Context, peer *client.Client, all []*apiv1.MachineInfo, left []*apiv1.VolumeData) []*apiv1.VolumeData {
	for _, m := range all {
		if len(left) == 0 || m.GetSelf() || !m.GetAlive() {
			continue
		}
		homes, _ := volumes.HeldOn(ctx, peer, m.GetName()) // without them, the copies count as the last ones
		left = slices.DeleteFunc(left, func(d *apiv1.VolumeData) bool {
			return (d.GetRole() == "copy" || d.GetRole() == "sync copy") && slices.Contains(homes, client.KeyOf(d.GetKey()))
		})
	}
	return left
}
