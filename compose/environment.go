package compose

import (
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
)

// environment converts the container's variables.
func (s *service) environment() {
	env := take(&s.in.Environment)
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if env[name] != nil { // as in Compose, the container doesn't get one without a value
			s.out[api.Child(app+"env", name)] = api.Str(s.sealEntry(entry{s.in.Name, name}, *env[name]))
		}
	}
}

// sealEntry seals a value of the environment. A credential that is deployed as a whole stays so, or a rollback would bring back its
// earlier password.
func (s *service) sealEntry(at entry, text string) string {
	o, whole := s.vars.origins[at], referenceTo(at.whole())
	deployed := s.deployedValue(s.in, at.name)
	if o.escapes && strings.Contains(deployed, reference.FindString(o.outline)) { // the program may rely on the value
		o.escapes = false
	}

	if deployed == whole && text != whole {
		revealed := s.vars.reveal(text)
		if !anyReference().MatchString(revealed) && (isNamedCredential(at.name, revealed) || s.hasCredential(revealed, o.Uses)) {
			s.store(at.whole(), revealed)
			return whole
		}
	}
	return s.seal(at, text, o)
}

// noteChangedEnvironments names the variables that differ from those of the deployed containers, if a service has an env_file. The
// Compose files don't show those.
func (p *conversion) noteChangedEnvironments() {
	for name, s := range p.source.Services {
		if len(s.EnvFiles) == 0 || p.deployed[name] == nil {
			continue
		}

		before, after := p.deployed[name].Map(p.environmentPath(s)), p.Objects[p.workload(s)].Map(p.environmentPath(s))
		var changed []string
		for _, variable := range unique(slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))) {
			old, had := before[variable]
			if text, has := after[variable]; had != has || old != text {
				changed = append(changed, variable)
			}
		}
		if len(changed) > 0 {
			p.note("the environment of %s changes in %s", name, strings.Join(changed, ", "))
		}
	}
}

// checkPlain refuses the references in the words of a setting that no container gets.
func (s *service) checkPlain(field string, words ...string) []string {
	if m := reference.FindStringSubmatch(strings.Join(words, " ")); m != nil {
		s.refuse(field, "%s is not set, and only the variables and commands of a container can refer to secret/%s; set it in .env",
			m[1], secret.Variables)
		return nil
	}
	return words
}
