package command

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
)

// Balance moves pods to machines or zones that have at least two fewer of their siblings, one at a time and within the
// bounds of their deployments. Pods with data on their machines and those of jobs stay.
func (s Workloads) Balance(ctx context.Context, planOnly bool) error {
	pods, err := s.Peer.Get(ctx, &apiv1.GetRequest{Kind: "Pod"})
	machines, failed := s.Peer.Machines(ctx, &apiv1.MachinesRequest{})
	movable := slices.DeleteFunc(pods.GetObjects(), func(p *apiv1.Object) bool {
		f := api.Fields(p.GetFields())
		hasData := pod.HasVolumes(f) || len(pod.TiedBy(f)) > 0
		return !f.Has("spec.parent.id") || f.Has(pod.FieldTicket) || hasData || p.GetPhase() != api.TargetReady
	})
	moved := false
	for _, p := range movable {
		for _, to := range emptier(p, movable, machines.GetMachines()) {
			req := s.patch("balance", p.GetKey(), api.Fields{pod.FieldPrefer: api.Str(to)})
			if plan, err := s.Peer.Plan(ctx, req); err != nil || plan.GetObjects()[0].GetToMachine() != to {
				continue // it does not fit there
			}
			fmt.Fprintf(s.Out, "%s moves from %s to %s\n", client.KeyOf(p.GetKey()), machineOf(p), to)
			p.Status["status.machine"], moved = api.Str(to), true
			if planOnly {
				break
			}
			if err := s.move(ctx, p, to, req); err != nil {
				return err
			}
			break
		}
	}
	if err = cmp.Or(err, failed); err == nil && !moved {
		s.Say("No pod needs to move.")
	}
	return err
}

func machineOf(p *apiv1.Object) string { return api.Fields(p.GetStatus()).String("status.machine") }

// emptier returns the machines on which a pod would be better spread, best first.
func emptier(p *apiv1.Object, pods []*apiv1.Object, machines []*apiv1.MachineInfo) (names []string) {
	zone, inZone, on := map[string]string{}, map[string]int{}, map[string]int{}
	for _, m := range machines {
		names, zone[m.GetName()] = append(names, m.GetName()), m.GetLabels()[api.Fields(p.GetFields()).String("spec.spread")]
	}
	for _, o := range pods {
		if o != p && o.GetFields()["spec.parent.id"] == p.GetFields()["spec.parent.id"] {
			on[machineOf(o)]++
			inZone[zone[machineOf(o)]]++
		}
	}
	order := func(a, b string) int { return cmp.Or(inZone[zone[a]]-inZone[zone[b]], on[a]-on[b]) }
	slices.SortStableFunc(names, order)
	return slices.DeleteFunc(names, func(name string) bool { return order(name, machineOf(p)) >= 0 })
}

// moveTime limits how long a moved pod may take to be ready.
const moveTime = 10 * time.Minute

func (s Workloads) move(ctx context.Context, p *apiv1.Object, to string, req *apiv1.ApplyRequest) (err error) {
	key := p.GetKey()
	if _, err := s.Peer.Apply(ctx, req); err != nil {
		return err
	}
	defer func() {
		_, failed := s.Peer.Apply(context.WithoutCancel(ctx), s.patch("balanced", key, nil, pod.FieldPrefer))
		err = cmp.Or(err, failed)
	}()
	for waited := time.Duration(0); waited < moveTime && syncs.After(ctx, poll); waited += poll {
		if ended, err := s.moveEnded(ctx, key, to); err != nil || ended {
			return err
		}
		if waited == sayAfter {
			s.sayWhatHoldsUp(ctx, p)
		}
	}
	return fmt.Errorf("%s is not ready on %s, so no further pod was moved; see `peer why %[1]s`", client.KeyOf(key), to)
}

// sayWhatHoldsUp prints the state of a moving pod's parent, which gives the turns. The next poll reports a lost peer.
func (s Workloads) sayWhatHoldsUp(ctx context.Context, p *apiv1.Object) {
	key := p.GetKey()
	if owner, err := kinds.Catalog().KeyFromString(api.Fields(p.GetFields()).String("spec.parent.object")); err == nil {
		key = client.KeyTo(owner)
	}

	why, _ := s.Peer.Why(ctx, &apiv1.WhyRequest{Key: key})
	s.Say("waiting until %s has moved: %s", client.KeyOf(p.GetKey()), why.GetSentence())
}

// moveEnded reports whether a pod is ready on a machine, or stays where it is. Its parent is not at rest while it waits for its turn.
func (s Workloads) moveEnded(ctx context.Context, key *apiv1.Key, to string) (bool, error) {
	o, err := s.get(ctx, key)
	if err != nil || o.GetVerdict() != "converged" {
		return false, err
	}
	owner, err := kinds.Catalog().KeyFromString(api.Fields(o.GetFields()).String("spec.parent.object"))
	if err != nil || machineOf(o) == to { // the pod of a custom kind needs no turn
		return true, nil
	}

	parent, err := s.get(ctx, &apiv1.Key{Kind: owner.Kind, Namespace: owner.Namespace, Name: owner.Name})
	return parent.GetVerdict() == "converged", err
}
