package mesh

import (
	"context"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/peer"
)

// ImageMembers returns the machines to ask for images.
func (g *Mesh) ImageMembers(ctx context.Context) []imagestore.Member {
	var list []imagestore.Member
	err := g.cfg.Core.Query(ctx, func(c *peer.Core) {
		for _, m := range c.Members() {
			if m.ID != c.Self().ID && (m.Alive || m.Connected) {
				list = append(list, imagestore.Member{
					Host: m.Name, Client: g.Paths().BulkClient(m.ID), Untrusted: !c.Trust().IsManager(m.ID),
					Far: g.IsFar(m.ID), Near: g.IsNear(m.ID),
				})
			}
		}
	})
	if err != nil {
		return nil
	}
	return list
}

// ConfirmDrain waits until the services of another machine send no new connections to a pod.
func (g *Mesh) ConfirmDrain(ctx context.Context, id crdt.MachineID, podID string, progress uint64) error {
	request := &apiv1.ConfirmDrainRequest{PodId: podID, Progress: progress}
	_, err := server.NewMemberClient(g.Transport.HTTPClient(id), id.String()).ConfirmDrain(ctx, request)
	return err
}

// AwaitRequests waits for the requests that the sites of another machine have open at a pod.
func (g *Mesh) AwaitRequests(ctx context.Context, id crdt.MachineID, podID string) error {
	_, err := server.NewMemberClient(g.Transport.HTTPClient(id), id.String()).AwaitRequests(ctx, &apiv1.AwaitRequestsRequest{PodId: podID})
	return err
}

// DialVolume opens a call that sends a volume to a machine.
func (g *Mesh) DialVolume(ctx context.Context, machine string) (*volumes.Call, error) {
	var id crdt.MachineID
	if err := g.cfg.Core.Query(ctx, func(c *peer.Core) { id, _ = c.IDOf(machine) }); err != nil {
		return nil, err
	}
	return server.NewMemberClient(g.Paths().BulkClient(id), machine).SendVolume(ctx)
}

// Observe returns the findings of another machine.
func (g *Mesh) Observe(ctx context.Context, m peer.MemberInfo) (*apiv1.Observations, error) {
	return server.NewMemberClient(g.Transport.HTTPClient(m.ID), m.Name).Observe(ctx, &apiv1.ObserveRequest{})
}

// WakePod wakes a pod of another machine, and waits for it.
func (g *Mesh) WakePod(ctx context.Context, id crdt.MachineID, podID string, onlyStart bool) error {
	request := &apiv1.WakePodRequest{PodId: podID, OnlyStart: onlyStart}
	_, err := server.NewMemberClient(g.Transport.HTTPClient(id), id.String()).WakePod(ctx, request)
	return err
}
