package compose

import (
	"fmt"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
)

// hooks converts a service's post_start or pre_stop to the hooks of a moment. Their names keep the order of the list.
func (s *service) hooks(setting, moment string, list []types.ServiceHook) {
	for i, h := range list {
		at := fmt.Sprintf("%s%s.hook-%02d.", app, moment, i+1)
		s.set(at+"command", api.List(s.plain(setting, h.Command...)...))
		s.set(at+"user", api.Str(strings.Trim(h.User, ":")))
		s.set(at+"workdir", api.Str(h.WorkingDir))
		for name, value := range h.Environment {
			if value != nil && s.plain(setting, name, *value) != nil {
				s.out[api.Child(at+"env", name)] = api.Str(*value)
			}
		}
		if h.Privileged {
			s.omit(setting+".privileged", "a hook has the rights of its container")
		}
	}
}
