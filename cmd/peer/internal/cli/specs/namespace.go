package specs

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/cmd/peer/internal/command"
)

// place returns the key of a spec. One that names no namespace gets that of -n, or of the context or token.
func place(keys *command.Resolver, spec api.Spec) (api.Key, error) {
	if spec.OmitsNamespace() {
		spec.Key.Namespace = keys.NamespaceOfNames()
	}
	return spec.Key, keys.CheckGiven(spec.Key)
}

// nameProject lets -n name the Compose project, if there is one. The default of a context or token does not: the projects of
// two directories would replace each other.
func (s *sources) nameProject(given string) error {
	switch {
	case given == "" || len(s.compose.Files) == 0:
		return nil
	case s.compose.Name != "" && s.compose.Name != given:
		return fmt.Errorf("--project %s and -n %s name two projects; give one of them", s.compose.Name, given)
	}
	s.compose.Name = given
	return nil
}

// namespaceHelp explains where the objects of files go.
const namespaceHelp = "A spec without a namespace goes to that of -n, or else of the context or token. " +
	"A Compose project keeps its\nown name, unless -n or --project gives another."
