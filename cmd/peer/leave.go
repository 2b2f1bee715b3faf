package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/daemon"
	"starling.dev/starling/internal/wake"
	"starling.dev/starling/systemd"
)

// leaveCommand removes this machine from its cluster.
func leaveCommand() *cobra.Command {
	f := &daemonFlags{}
	var purge, now bool
	c := &cobra.Command{
		Use:   "leave",
		Short: "Leave the cluster",
		Long: `Leave moves this machine's pods to other machines, revokes the machine's key, and stops
the service if the peer was installed as one. Volumes can't move: if pods have volumes
here, leave changes nothing and lists the pods. With --now these pods start elsewhere with
empty volumes. With --purge, leave also removes the peer's data on this machine: keys,
log, containers, networks and volumes.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, err := f.config()
			if err != nil {
				return err
			}
			if err := leave(c, cfg.Socket, now); err != nil {
				return err
			}
			if err := systemd.Uninstall(c.Context(), cfg.Data); err != nil {
				return err
			}
			if !purge {
				return nil
			}
			return daemon.Purge(c.Context(), cfg)
		},
	}
	f.add(c)
	c.Flags().BoolVar(&purge, "purge", false, "remove all data of the peer on this machine")
	c.Flags().BoolVar(&now, "now", false, "don't wait until this machine's pods have moved, and abandon their volumes")
	return c
}

// leave asks the running peer to leave the cluster. If no peer runs, it does nothing but print a hint.
func leave(c *cobra.Command, socket string, now bool) error {
	peer := client.New(socket)
	defer peer.Close()
	got, err := peer.Machines(c.Context(), &apiv1.MachinesRequest{})
	var none *client.NoPeerError
	if errors.As(err, &none) {
		fmt.Fprintln(c.ErrOrStderr(), "No peer is running here, so the other machines don't know that this one left. Run `peer machine remove NAME` on one of them.")
		return nil
	}
	if err != nil {
		return err
	}
	if !now && len(got.GetMachines()) > 1 {
		if err := drainSelf(c.Context(), peer, got); err != nil {
			return err
		}
	}
	if _, err := peer.RemoveMachine(c.Context(), &apiv1.RemoveMachineRequest{Self: true, Reason: "it left"}); err != nil {
		return err
	}
	fmt.Fprintln(c.OutOrStdout(), "This machine has left the cluster. If the peer runs in the foreground, you can stop it now.")
	return nil
}

// drainPatience bounds how long this machine's pods may take to move.
const drainPatience = 5 * time.Minute

func drainSelf(ctx context.Context, peer *client.Client, got *apiv1.MachinesResponse) error {
	name := got.Self().GetName()
	if err := rejectVolumeLoss(ctx, peer, got.Self()); err != nil {
		return err
	}
	_, err := peer.Apply(ctx, &apiv1.ApplyRequest{Message: "drain before leaving", Edits: []*apiv1.Edit{{
		Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: &apiv1.Key{Kind: "Machine", Name: name},
		Fields: map[string]string{targetField: api.Str(api.TargetDrained)},
	}}})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, drainPatience)
	defer cancel()
	for {
		got, err := peer.Machines(ctx, &apiv1.MachinesRequest{})
		if err != nil {
			return err
		}
		left := got.Self().GetPods()
		if left == 0 {
			return nil
		}
		if !wake.After(ctx, 200*time.Millisecond) {
			return api.Errorf(api.TimedOut, "%d pods of this machine could not move within %s; see `peer status`, or use --now", left, drainPatience)
		}
	}
}

// rejectVolumeLoss refuses to leave while pods or stopped deployments have volumes on this machine.
func rejectVolumeLoss(ctx context.Context, peer *client.Client, self *apiv1.MachineInfo) error {
	got, err := peer.Get(ctx, &apiv1.GetRequest{Kind: "Pod"})
	if err != nil {
		return err
	}
	machine, pods := self.GetName(), self.GetIdleVolumes()
	for _, o := range got.GetObjects() {
		status := api.Fields(o.GetStatus())
		if status.String("status.machine") == machine && len(status.Keys("status.volumes")) > 0 {
			pods = append(pods, client.KeyOf(o.GetKey()).String())
		}
	}
	if len(pods) == 0 {
		return nil
	}
	return api.Errorf(api.VolumesStay, "%s: the volumes of %s are on this machine and can't move, so nothing was changed; "+
		"delete them, or use --now to start them elsewhere with empty volumes", machine, strings.Join(pods, ", "))
}
