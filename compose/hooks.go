package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// hooks converts post_start and pre_stop. It reads the service's environment and grace period, so it runs before their conversion.
func (s *service) hooks() {
	s.hooksAt("post_start", "postStart", take(&s.in.PostStart))

	preStop := take(&s.in.PreStop)
	if grace := s.in.StopGracePeriod; len(preStop) > 0 && grace != nil && *grace == 0 {
		s.omit("pre_stop", "hooks run within stop_grace_period, which is 0s")
		return
	}
	s.hooksAt("pre_stop", "preStop", preStop)
}

// hooksAt converts the hooks of a moment. Their names keep the order of the list. Since each may rely on the earlier ones, it omits all
// if one needs a secret of its own, which the spec would hold in clear text.
func (s *service) hooksAt(setting, moment string, list []types.ServiceHook) {
	if slices.ContainsFunc(list, s.needsSecret) {
		s.omit(setting, "a hook gets secrets only from its container; set them in the service's environment, and use them as $$NAME")
		return
	}

	for i, h := range list {
		at := fmt.Sprintf("%s%s.hook-%02d.", app, moment, i+1)
		s.set(at+"command", api.List(s.plain(setting, h.Command...)...))
		s.set(at+"user", api.Str(strings.Trim(h.User, ":")))
		s.set(at+"workdir", api.Str(h.WorkingDir))
		for name, value := range s.ownVariables(h) {
			s.out[api.Child(at+"env", name)] = api.Str(value)
		}
		if h.Privileged {
			s.omit(setting+".privileged", "a hook has the rights of its container")
		}
	}
}

// ownVariables returns the variables of a hook that its container doesn't have.
func (s *service) ownVariables(h types.ServiceHook) map[string]string {
	own := h.Environment.ToMapping()
	maps.DeleteFunc(own, func(name, text string) bool {
		inherited := s.in.Environment[name]
		return inherited != nil && (*inherited == text || s.vars.resolvesTo(*inherited, text))
	})
	return own
}

// needsSecret reports whether a hook has a stored value in its command, or a variable of its own that seems to be secret.
func (s *service) needsSecret(h types.ServiceHook) bool {
	own := api.Fields{}
	for name, text := range s.ownVariables(h) {
		if reference.MatchString(s.vars.fallback.conceal(s.vars.conceal(text))) {
			return true
		}
		own[api.Child(app+"env", name)] = api.Str(text)
	}
	return len(pod.PlainPasswords(own)) > 0 || slices.ContainsFunc(h.Command, reference.MatchString)
}
