package workloads

import (
	"context"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/site"
)

// confirmMaintenance returns when a switch that was written is in force, or else an error with the code [api.NotInForce].
func confirmMaintenance(ctx context.Context, c *command.Parts, name string, req *apiv1.AwaitMaintenanceRequest) error {
	notInForce := func(format string, args ...any) error { return api.Errorf(api.NotInForce, format, args...) }

	got, err := c.Conn.Peer().AwaitMaintenance(ctx, req)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case rpc.LacksCall(err):
		return notInForce("the switch of %s is written, but the peer is too old to confirm it; run `peer upgrade`", name)
	case err != nil:
		return notInForce("the switch of %s is written, but not confirmed: %s; repeat the command", name, rpc.Message(err))
	case got.GetReplaced():
		return notInForce("another change has replaced the switch of %s; `peer get sites -n %s` shows which sites are in maintenance",
			name, req.GetKey().GetNamespace())
	case len(got.GetUnconfirmed()) > 0:
		return notInForce("the switch of %s is written, but these machines have not confirmed it:\n  %s\nRepeat the command to ask them again",
			name, strings.Join(got.GetUnconfirmed(), "\n  "))
	case got.GetIsolated():
		return notInForce("the switch of %s is written, but this machine may be cut off, and %s can't hear of it; "+
			"repeat the command on a machine that reaches most voters", name, strings.Join(got.GetSilent(), ", "))
	}

	for _, machine := range got.GetSilent() {
		c.Term.Say("warning: %s is silent; if visitors still reach it, its sites stay as they were until it is back", machine)
	}
	return nil
}

// tellOpenPorts names the ports of a project that lead past its sites.
func tellOpenPorts(ctx context.Context, c *command.Parts, project string) {
	objects, err := c.Keys.ObjectsIn(ctx, project, "spec", command.TargetField)
	if err != nil {
		c.Term.Say("note: any published ports stay open; they can't be listed: %s", rpc.Message(err))
		return
	}

	for _, o := range objects {
		if ports := publishedPorts(o); len(ports) > 0 {
			c.Term.Say("note: the published ports of %s stay open: %s", client.KeyOf(o.GetKey()), strings.Join(ports, ", "))
		}
	}
}

// publishedPorts lists the ports of machines and pools that lead to an app or a service.
func publishedPorts(o *apiv1.Object) (ports []string) {
	f := api.Fields(o.GetFields())
	switch {
	case o.GetDeleting():
	case command.IsApp(o) && targetOf(o) != api.TargetStopped:
		for _, run := range pod.HostRuns(f) {
			ports = append(ports, run.String())
		}
		for _, run := range pod.LoopbackRuns(f) {
			ports = append(ports, "127.0.0.1:"+run.String())
		}
	case f.Has("spec.pool") && !site.Is(client.KeyOf(o.GetKey())):
		ports = append(ports, "all at its address from pool/"+f.String("spec.pool"))
	}
	return slices.Compact(ports)
}
