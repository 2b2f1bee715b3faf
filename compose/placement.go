package compose

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/sched"
)

var (
	constraint = lazy.Regexp(`^(?:node\.labels\.([^\s=!]+)|node\.hostname)\s*([=!]=)\s*(.+)$`)
	// universal matches the constraints that every machine meets.
	universal = lazy.Regexp(`(?i)^\s*node\.(role\s*(==\s*manager|!=\s*worker)|platform\.os\s*(==\s*linux|!=\s*windows))\s*$`)
)

func (s *service) placement() {
	const field = "deploy.placement.constraints"

	s.apart()
	for _, text := range take(&s.in.Deploy.Placement.Constraints) {
		m := constraint().FindStringSubmatch(strings.TrimSpace(text))
		if m == nil {
			if !universal().MatchString(text) {
				s.refuse(field, "%s has no counterpart; compare node.hostname or node.labels.NAME, with == or !=", text)
			}
			continue
		}

		label, value := m[1], m[3]
		if label == "" { // a machine's name is the first part of its host name
			label = sched.LabelHostname
			value, _, _ = strings.Cut(strings.ToLower(value), ".")
		}

		required, excluded := api.Child("spec.require", label), api.Child("spec.exclude", label)
		switch {
		case m[2] == "!=":
			s.out[excluded] = api.List(unique(append(s.out.Strings(excluded), value))...)
		case s.out.Has(required) && s.out.String(required) != value:
			s.refuse(field, "no machine has two values for %s; remove one of them", label)
		default:
			s.out[required] = api.Str(value)
		}
	}
}

// apart converts x-apart, which names a group of services that never share a machine, and its counterpart for one service.
func (s *service) apart() {
	if limit := &s.in.Deploy.Placement.MaxReplicas; *limit == 1 {
		s.out["spec.apart"], *limit = api.Str(nameOf(s.in.Name)), 0
	}
	switch group := s.in.Extensions["x-apart"].(type) {
	case nil:
	case string:
		s.set("spec.apart", api.Str(group))
	default:
		s.refuse("x-apart", "%v is not the name of a group; write the same word in all its services, as in x-apart: etcd", group)
	}
}
