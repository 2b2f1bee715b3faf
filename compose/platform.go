package compose

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/containerd/platforms"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/sched"
)

// fieldArchitecture has the processor that a pod's machine must have.
var fieldArchitecture = api.Child("spec.require", sched.LabelArch)

// findMachines reads the status of the machines, if a service names a platform.
func (p *conversion) findMachines(ctx context.Context, c Cluster) (err error) {
	hasPlatform := func(s types.ServiceConfig) bool { return s.Platform != "" }
	if p.hasCluster && slices.ContainsFunc(slices.Collect(maps.Values(p.source.AllServices())), hasPlatform) {
		p.machines, err = machineStatuses(ctx, c)
	}
	return err
}

// machineStatuses returns the status of each machine, by name.
func machineStatuses(ctx context.Context, c Cluster) (map[string]api.Fields, error) {
	got, err := c.Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	if err != nil {
		return nil, fmt.Errorf("read the machines' processors: %w", err)
	}

	statuses := map[string]api.Fields{}
	for _, m := range got.GetObjects() {
		if !m.GetDeleting() {
			statuses[m.GetKey().GetName()] = m.GetStatus()
		}
	}
	return statuses, nil
}

// takeArchitecture converts platform to a processor. It returns "" if there is none, or if the service would then have no machine.
func (s *service) takeArchitecture() string {
	text := take(&s.in.Platform)
	if text == "" {
		return ""
	}

	platform, err := platforms.Parse(text)
	isLinux := platform.OS == "linux" || platform.Architecture == text // alone, a processor gets this computer's system
	hasIt := func(status api.Fields) bool { return status.String("status.architecture") == platform.Architecture }
	isOld := func(status api.Fields) bool { return level.Lacks(status, level.Privacy) }
	machines := slices.Collect(maps.Values(s.machines))

	switch {
	case err != nil || !isLinux:
		s.refuse("platform", "%s is not a platform of Linux; write linux/amd64 or linux/arm64", text)
	case len(machines) > 0 && !slices.ContainsFunc(machines, hasIt):
		s.omit("platform", "no machine has the processor %s, so each runs the image for its own", platform.Architecture)
	case slices.ContainsFunc(machines, isOld):
		s.omit("platform", "a peer is too old to choose machines by their processor; upgrade it, and apply again")
	default:
		return platform.Architecture
	}
	return ""
}

// labelProcessors gives machines the label of their processor, as the scheduler does.
func labelProcessors(ctx context.Context, c Cluster, machines []*apiv1.MachineInfo) error {
	statuses, err := machineStatuses(ctx, c)
	for _, m := range machines {
		if architecture := statuses[m.GetName()].String("status.architecture"); architecture != "" {
			labels := map[string]string{sched.LabelArch: architecture}
			maps.Copy(labels, m.GetLabels())
			m.Labels = labels
		}
	}
	return err
}
