package compose

import (
	"cmp"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// takeImage returns the name of the service's image, which a build may leave to us.
func (s *service) takeImage() string {
	return cmp.Or(take(&s.in.Image), defaultImage(s.Namespace, s.in.Name))
}

func defaultImage(namespace, service string) string {
	return "localhost/" + namespace + "-" + nameOf(service) + ":latest"
}

// takeBases takes the additional contexts that name other services, and returns the builds of those. They need not be selected.
func (s *service) takeBases(in *types.BuildConfig) map[string]Build {
	var bases map[string]Build
	for name, source := range in.AdditionalContexts {
		other, ok := strings.CutPrefix(source, types.ServicePrefix)
		if !ok {
			continue
		}

		delete(in.AdditionalContexts, name)
		if needsItself(s.source, other) {
			s.refuse("build.additional_contexts", "the build of %s needs its own image; remove one of the `service:` contexts", other)
			continue
		}
		if bases == nil {
			bases = map[string]Build{}
		}
		bases[name] = s.buildOf(other)
	}
	return bases
}

// buildOf converts the build of another service.
func (s *service) buildOf(name string) Build {
	scratch := newConversion(s.computer)
	scratch.Namespace, scratch.source, scratch.vars, scratch.building = s.Namespace, s.source, s.vars, true
	scratch.machines = s.machines
	copied := s.source.WithServicesDisabled().AllServices()
	base := service{conversion: scratch, in: copied[name], place: place{scratch, "services." + name}}
	base.build(base.takeImage(), base.takeArchitecture())

	if _, selected := s.source.Services[name]; !selected { // otherwise it reports them itself
		s.Omitted, s.errs = append(s.Omitted, scratch.Omitted...), append(s.errs, scratch.errs...)
	}
	if len(scratch.builds) == 0 {
		s.refuse("build.additional_contexts", "%s has no build; name its image, as in docker-image://NAME", name)
		return Build{}
	}
	return scratch.builds[0]
}

// needsItself reports whether the build of a service needs its own image, directly or not.
func needsItself(project *types.Project, service string) bool {
	all, needed := project.AllServices(), map[string]bool{}
	for next := []string{service}; len(next) > 0; next = next[1:] {
		for _, source := range value(all[next[0]].Build).AdditionalContexts {
			if name, ok := strings.CutPrefix(source, types.ServicePrefix); ok && !needed[name] {
				needed[name], next = true, append(next, name)
			}
		}
	}
	return needed[service]
}
