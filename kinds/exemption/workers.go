package exemption

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// RepeatedWorkers is the topic of Compose services with one replica and no ports, which were replaced and restarted like servers.
const RepeatedWorkers = "repeated-workers"

func repeatedWorkers() Topic {
	return Topic{
		Name:  RepeatedWorkers,
		Keeps: "may run twice while its machine is cut off, and is repeated after a failure even if its Compose file has no restart",
		Before: "Write restart: always for the services that have to come back after a crash. " +
			"The first deploy without the exemption restarts the services that it has covered.",
		Uses: workers,
	}
}

// workers returns the Compose services that may be workers. Only their files can tell for sure.
func workers(c lifecycle.Cluster) (uses []Use) {
	var services []*lifecycle.Object
	awaited := map[string]bool{}
	for _, o := range workloads(c) {
		if o.Key.Kind == "Pod" || !o.Fields.Has("spec.labels.compose-service") {
			continue
		}
		services = append(services, o)
		for _, key := range o.Fields.Strings("spec.dependsOn") {
			awaited[key] = true
		}
	}

	isPort := func(path string) bool { return api.Match("spec.containers.*.ports.*", path) }
	for _, o := range services {
		isSingle := o.Fields.Int("spec.replicas") <= 1 || o.Fields.Has("spec.hostname") // the name stays when a person scales it
		isServer := awaited[o.Key.String()] || o.Fields.Bool("spec.perMachine") || slices.ContainsFunc(o.Fields.Paths(), isPort)
		if o.Key.Kind == "Deployment" && isSingle && !isServer {
			uses = append(uses, Use{Object: o.Key})
		}
	}
	return uses
}
