package pod

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/finding"
	"starling.dev/starling/lifecycle"
)

// Describe says what the pods of one spec run, where they keep data, and on which machines their host ports are open.
func Describe(spec api.Fields, pods []*lifecycle.Object) (clauses []string) {
	var images, machines []string
	for _, o := range pods {
		machines = append(machines, o.Status().String("status.machine"))
		for _, name := range o.Fields.Keys("spec.containers") {
			images = append(images, o.Fields.String(api.Child("spec.containers", name)+".image"))
		}
	}
	if len(pods) == 0 {
		return nil
	}

	where := finding.List(distinct(machines))
	clauses = append(clauses, fmt.Sprintf("it runs %s on %s", finding.List(distinct(images)), where))
	if names := spec.Keys("spec.volumes"); len(names) > 0 && len(pods) > 1 {
		clauses = append(clauses, fmt.Sprintf("each of its %d pods has its own data in %s, and shares none", len(pods), finding.List(names)))
	} else if !HasVolumes(spec) {
		clauses = append(clauses, "it has no volume")
	}

	if ports := HostPorts(spec); len(ports) > 0 && !spec.Bool("spec.network.publish") {
		clauses = append(clauses, fmt.Sprintf("its host port %d is open only on %s", ports[0].Host, where))
	}
	return clauses
}

func distinct(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}
