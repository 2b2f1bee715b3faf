package allow

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle"
	netservice "starling.dev/starling/netstack/service"
)

// composeLabel is the label with the name of a pod's service in a Compose file.
const composeLabel = "compose-service"

// IsFromCompose reports whether a pod belongs to a service of a Compose file.
func IsFromCompose(p netservice.Pod) bool { return p.Labels[composeLabel] != "" }

// AdmitLine returns the line by which a pod would admit a project, and its place, as in "`admit: [blog]` to the spec of ...".
func AdmitLine(server netservice.Pod, project string) string {
	if IsFromCompose(server) {
		return fmt.Sprintf("`x-admit: [%s]` to the service %s in the Compose file of %s", project, server.Labels[composeLabel], server.Namespace)
	}
	if strings.HasPrefix(server.Parent, "deployment/") {
		return fmt.Sprintf("`admit: [%s]` to the spec of %s", project, server.Parent)
	}
	return fmt.Sprintf("`admit: [%s]` to the spec of a Service that selects %s", project, server.Key)
}

// admits reports whether spec.admit opens a workload or its pod to a project, or with * to everybody.
func admits(s *lifecycle.Scene, server *lifecycle.Object, project string) bool {
	names := func(o *lifecycle.Object) bool {
		list := o.Fields.Strings(service.FieldAdmit)
		return slices.Contains(list, project) || slices.Contains(list, AnyNamespace)
	}
	isOwner := func(o *lifecycle.Object) bool {
		return names(o) && (o.Key == server.Key || o.Key.String() == server.Fields.String("spec.parent.object"))
	}
	selectsIt := func(o *lifecycle.Object) bool {
		return names(o) && netservice.Match(o.Fields.Map("spec.select"), server.Fields.Map("spec.labels"))
	}

	namespace := server.Key.Namespace
	return slices.ContainsFunc(s.In("Deployment", namespace), isOwner) || slices.ContainsFunc(s.In("Service", namespace), selectsIt)
}
