package compose

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	servicekind "starling.dev/starling/kinds/service"
)

const (
	admitExtension    = "x-admit"
	metadataExtension = "x-metadata"
)

// convertAdmissions converts x-admit, of the service and of the whole file, and x-metadata. The service must have its names.
func convertAdmissions(s *service) {
	projects := append(admitted(s, s.source.Extensions), admitted(s, s.in.Extensions)...)
	setList(s.Objects[s.key("Service", s.in.Name)], servicekind.FieldAdmit, projects)

	s.set(pod.FieldMetadata, api.Bool(s.isSwitchedOn(metadataExtension, s.in.Extensions)))
}

// admitted returns the namespaces of the projects that x-admit names, in a list or alone.
func admitted(s *service, extensions map[string]any) (namespaces []string) {
	given := extensions[admitExtension]
	list, isList := given.([]any)
	if !isList && given != nil {
		list = []any{given}
	}

	for _, entry := range list {
		name, isText := entry.(string)
		switch {
		case name == "*":
			namespaces = append(namespaces, name)
		case !isText || name == "" || strings.ContainsAny(name, " ,*/:."):
			s.refuse(admitExtension, "%v is not the name of a project; write a list, as in x-admit: [blog, wiki]", entry)
		default:
			namespaces = append(namespaces, Namespace(name))
		}
	}
	return namespaces
}
