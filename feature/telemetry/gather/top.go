package gather

import (
	"cmp"
	"context"
	"slices"
	"time"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer/sources"
)

// completeTop adds the usage of this machine, self, to the answers of the others, and sorts all. machine may be nil.
func completeTop(out *apiv1.TopResponse, self string, here []*apiv1.ContainerUsage, machine *apiv1.MachineUsage) {
	for _, u := range here {
		u.Machine = self
	}
	if machine != nil {
		machine.Machine = self
		out.Machines = append(out.Machines, machine)
	}
	slices.SortFunc(out.Machines, func(a, b *apiv1.MachineUsage) int { return cmp.Compare(a.GetMachine(), b.GetMachine()) })
	out.Containers = append(out.Containers, here...)
	slices.SortFunc(out.Containers, func(a, b *apiv1.ContainerUsage) int {
		return cmp.Or(rpc.KeyOf(a.GetKey()).Compare(rpc.KeyOf(b.GetKey())), cmp.Compare(a.GetContainer(), b.GetContainer()))
	})
}

// Top measures the current usage of the containers on all reachable machines. The result is never stored.
// alone says that another machine asks. It gets no volumes.
func (g Cluster) Top(ctx context.Context, req *apiv1.TopRequest, alone bool) (*apiv1.TopResponse, error) {
	out := &apiv1.TopResponse{}
	self, others, err := g.Around(ctx, &out.View)
	if err != nil {
		return nil, err
	}
	done := others.Ask(&out.View.Unreachable, func(c apiv1connect.StarlingClient) (func(), error) {
		theirs, err := c.Top(ctx, req)
		return func() {
			out.Containers = append(out.Containers, theirs.GetContainers()...)
			out.Machines = append(out.Machines, theirs.GetMachines()...)
		}, err
	})
	here, machine, err := g.Local.Usage(ctx, time.Duration(req.GetWindowMs())*time.Millisecond)
	done()
	if err != nil {
		return nil, rpc.Error(err)
	}
	out.Containers, err = sources.WithoutFalseClaims(ctx, g.Read, g.Untrusted, out.Containers,
		func(*apiv1.ContainerUsage) bool { return true })
	if err != nil {
		return nil, err
	}
	completeTop(out, self, here, machine)
	if alone {
		return out, nil
	}
	data, err := g.Volumes(ctx, &apiv1.VolumesRequest{})
	out.Volumes = slices.DeleteFunc(data.GetData(), func(d *apiv1.VolumeData) bool { return d.GetRole() != string(record.Home) })
	return out, err
}
