package compose

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
)

// A worker is a service with one replica that the files offer to no client, such as a scheduler or an import. Docker never runs it
// twice, and repeats it only if its restart says so. See docs/adr/0474.

const (
	onLossExtension = "x-on-loss"
	fieldOnLoss     = "spec.onLoss"
	// votersForFailover is the least number of voters that has a majority without any one of them.
	votersForFailover = 3
)

// convertOnLoss converts x-on-loss. It overrides the choice of the mounts, and so comes after them.
func convertOnLoss(s *service) {
	given := s.in.Extensions[onLossExtension]
	text := fmt.Sprint(given)

	switch {
	case given == nil:
	case !slices.Contains([]string{pod.LossReplace, pod.LossWait, pod.LossFailover}, text):
		s.refuse(onLossExtension, "%q is not one of replace, wait and failover", text)
	case s.job:
		s.omit(onLossExtension, "the pod of a job never starts twice")
	default:
		s.out[fieldOnLoss] = api.Str(text)
		s.hasOnLoss[s.workload(s.in)] = true
	}
}

// worker describes the service of a workload that is a worker.
type worker struct {
	// hasRestart means that the files give it a restart policy.
	hasRestart bool
}

// findWorkers returns the workers among the converted services, by workload.
func findWorkers(p *conversion) map[api.Key]worker {
	workers := map[api.Key]worker{}
	for _, s := range p.source.Services {
		if p.isWorker(s) {
			workers[p.workload(s)] = worker{hasRestart: s.Restart != "" || value(s.Deploy).RestartPolicy != nil}
		}
	}
	return workers
}

// isWorker reports whether a converted service is a worker.
func (p *conversion) isWorker(s types.ServiceConfig) bool {
	f := p.Objects[p.workload(s)]
	isAlone := !p.isJob(s) && len(serviceContainers(f)) == 1
	isSingle := s.GetScale() == 1 && !f.Bool("spec.perMachine") && f.Int("spec.surge") == 0
	hasPorts := len(s.Ports)+len(s.Expose) > 0 || len(pod.Ports(f)) > 0 || f.Has(pod.FieldSleep)
	hasDependents := p.awaited(s, types.ServiceConditionStarted) || p.awaited(s, types.ServiceConditionHealthy)
	return isAlone && isSingle && !hasPorts && !hasDependents && !p.hasSite(s.Name)
}

// hasSite reports whether a site of the files, or one that is applied beside them, leads to a service.
func (p *conversion) hasSite(service string) bool {
	for _, f := range p.withBeside(p.Objects) {
		if slices.Contains(servicesOf(f), nameOf(service)) {
			return true
		}
	}
	return false
}

// runWorkersOnce gives the workers their restart policy and onLoss, unless they are exempt.
func (p *Project) runWorkersOnce(ctx context.Context, c Cluster) error {
	if len(p.workers) == 0 {
		return nil
	}
	machines, err := listMachines(ctx, c)
	if err != nil {
		return err
	}

	for key, w := range p.workers {
		exempt, err := isExempt(ctx, c, exemption.RepeatedWorkers, exemption.Use{Object: key})
		if err != nil {
			return err
		}
		if exempt {
			continue
		}
		deployed, err := get(ctx, c, key)
		if err != nil {
			return err
		}

		f := p.Objects[key]
		if !w.hasRestart {
			f["spec.restart"] = api.Str(host.RestartOnInterruption)
		}
		if !p.hasOnLoss[key] {
			f[fieldOnLoss] = api.Str(onLossOfWorker(f, deployed.GetFields(), machines))
		}
	}
	return nil
}

// listMachines returns the machines of a cluster, or none if it can't be asked for them.
func listMachines(ctx context.Context, c Cluster) ([]*apiv1.MachineInfo, error) {
	store, ok := c.(Store)
	if !ok {
		return nil, nil
	}
	got, err := store.Machines(ctx, &apiv1.MachinesRequest{})
	return got.GetMachines(), err
}

// onLossOfWorker returns failover or wait for a worker's fields. deployed has those in the cluster, or is nil.
func onLossOfWorker(f, deployed api.Fields, machines []*apiv1.MachineInfo) string {
	if f.String(fieldOnLoss) == pod.LossWait || pod.HasVolumes(f) || f.Has(fieldHostname) {
		return pod.LossWait // it can't leave its machine, so a lease could only stop it
	}

	// A change restarts the container, which would repeat one that has ended. A silent machine would not hear that it needs a lease.
	last := deployed.String(fieldOnLoss)
	isSilent := func(m *apiv1.MachineInfo) bool { return !m.GetAlive() }
	mayEnd := cmp.Or(f.String("spec.restart"), host.RestartAlways) != host.RestartAlways
	mustKeep := mayEnd || slices.ContainsFunc(machines, isSilent)
	if mustKeep && (last == pod.LossWait || last == pod.LossFailover) {
		return last
	}

	managers := 0 // each becomes a voter soon after it has joined
	for _, m := range machines {
		if !m.IsMember() {
			managers++
		}
	}
	if managers < votersForFailover {
		return pod.LossWait
	}
	return pod.LossFailover
}
