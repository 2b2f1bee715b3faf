package exemption

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
)

// OpenProject is the name of the exemption that keeps a project open to the pods of all others.
const OpenProject = "open-project"

func openProject() Topic {
	return Topic{
		Name: OpenProject, Keeps: "admits the pods of all other projects",
		Before: "Name the projects that call its pods or internal sites in `admit` of a deployment or service, or in `x-admit` of a " +
			"Compose file; `peer why --details` of the exemption lists their connections, except those to internal sites.",
		Uses: func(c lifecycle.Cluster) (uses []Use) {
			for _, o := range workloads(c) {
				uses = append(uses, wholeProject(o.Key.Namespace))
			}
			return uses
		},
	}
}

// IsOpenProject reports whether a project still admits the pods of all others.
func IsOpenProject(c lifecycle.Cluster, namespace string) bool {
	return Covers(c, OpenProject, wholeProject(namespace))
}

func wholeProject(name string) Use {
	return Use{Object: api.Key{Kind: selector.NamespaceKind, Name: name}}
}

// workloads returns the deployments, jobs and pods that are not being deleted.
func workloads(c lifecycle.Cluster) (list []*lifecycle.Object) {
	for _, kind := range []string{"Deployment", "Job", "Pod"} {
		for _, o := range c.Objects(kind) {
			if !o.Deleted {
				list = append(list, o)
			}
		}
	}
	return list
}
