package compose

import (
	"fmt"
	"maps"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
)

// hooks converts post_start and pre_stop. It reads the service's environment and `privileged`, so it runs before their conversion.
func (s *service) hooks() {
	s.hooksAt("post_start", "postStart", &s.in.PostStart)
	s.hooksAt("pre_stop", "preStop", &s.in.PreStop)
}

// hooksAt converts the hooks of a moment. Their names keep the order of the list. Since each may rely on the earlier ones, it omits all
// if one can't be converted.
func (s *service) hooksAt(setting, moment string, list *[]types.ServiceHook) {
	scratch := service{conversion: s.conversion, place: s.place, out: api.Fields{}}
	i := 0
	for h := range s.items(setting, list) {
		at := fmt.Sprintf("%s%s.hook-%02d.", app, moment, i+1)
		scratch.out[at+"command"] = api.List(s.sealWords(hookAt(setting, i), take(&h.Command))...)
		scratch.set(at+"user", api.Str(userOf(take(&h.User))))
		scratch.set(at+"workdir", api.Str(take(&h.WorkingDir)))
		for name, value := range s.ownVariables(*h) {
			variable := entry{s.in.Name, hookAt(setting, i) + "." + name}
			scratch.out[api.Child(at+"env", name)] = api.Str(s.seal(variable, value, s.vars.words[variable]))
		}
		for name, value := range take(&h.Environment) {
			if value == nil {
				s.omit(setting+".environment."+name, "it has no value, so the hook gets that of its container, if there is one")
			}
		}
		if take(&h.Privileged) && !s.in.Privileged {
			s.omit(setting+".privileged", "a hook has the rights of its container")
		}
		i++
	}

	if problem := hookProblem(scratch.out, moment); problem != "" {
		s.omit(setting, "%s", problem)
		return
	}
	maps.Copy(s.out, scratch.out)
}

// hookProblem returns why a peer would refuse the hooks of a moment, or "".
func hookProblem(hooks api.Fields, moment string) string {
	if len(hooks) == 0 {
		return ""
	}

	spec := hooks.Clone()
	spec[app+"image"] = api.Str("any")
	_, problems := kinds.Catalog().Normalize("Pod", spec)
	for _, problem := range problems {
		if strings.HasPrefix(problem.Path, app+moment) {
			return problem.Message
		}
	}
	return ""
}

// ownVariables returns the variables of a hook that its container doesn't have.
func (s *service) ownVariables(h types.ServiceHook) map[string]string {
	own := h.Environment.ToMapping()
	maps.DeleteFunc(own, func(name, text string) bool {
		inherited := s.in.Environment[name]
		return inherited != nil && (*inherited == text || s.vars.reveal(*inherited) == s.vars.reveal(text))
	})
	return own
}
