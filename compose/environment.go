package compose

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// escapedIn returns the generated variables whose references in a text follow a $, and so would not be replaced.
func (v *variables) escapedIn(text string) (names []string) {
	for _, m := range escapedReference.FindAllStringSubmatch(text, -1) {
		if v.given[m[1]] == referenceTo(m[1]) {
			names = append(names, m[1])
		}
	}
	return names
}

// environment converts the container's variables. Passwords go into the project's secret.
func (s *service) environment() {
	hasFiles := len(take(&s.in.EnvFiles)) > 0 // the loader has read them
	for name, value := range take(&s.in.Environment) {
		if value == nil { // as in Compose, the container doesn't get it
			continue
		}
		if missing := s.vars.escapedIn(*value); len(missing) > 0 {
			s.note("%s.environment.%s is wrong, since a generated value can't follow a $; set %s in .env", s.path, name, missing[0])
		}

		text := s.vars.conceal(*value)
		for _, m := range reference.FindAllStringSubmatch(text, -1) {
			s.store(m[1], s.vars.secrets[m[1]])
		}
		s.out[api.Child(app+"env", name)] = api.Str(text)
	}
	for _, name := range pod.PlainPasswords(s.out) {
		at, stored := api.Child(app+"env", name), s.in.Name+"."+name
		s.store(stored, s.out.String(at))
		s.out[at] = api.Str(referenceTo(stored))
	}

	for _, name := range s.out.Keys(app + "env") {
		at := api.Child(app+"env", name)
		text := s.vars.fallback.conceal(s.out.String(at))
		if text == s.out.String(at) {
			continue
		}

		for _, m := range reference.FindAllStringSubmatch(text, -1) {
			if value, ok := s.vars.fallback.secrets[m[1]]; ok {
				s.store(m[1], value)
			}
		}
		s.out[at] = api.Str(text)
	}
	if hasFiles {
		s.noteChangedEnvironment()
	}
}

// noteChangedEnvironment names the variables that differ from those of the deployed container. The Compose files don't show the ones of
// an env_file.
func (s *service) noteChangedEnvironment() {
	deployed, at := s.deployed[s.in.Name], s.environmentPath(s.in)
	if deployed == nil {
		return
	}

	var changed []string
	for _, name := range unique(slices.Concat(deployed.Keys(at), s.out.Keys(app+"env"))) {
		before, after := deployed[api.Child(at, name)], s.out[api.Child(app+"env", name)]
		isSealed := before != "" && after != "" && reference.MatchString(before+after) // the peer compares those
		if before != after && !isSealed {
			changed = append(changed, name)
		}
	}
	if len(changed) > 0 {
		s.note("the environment of %s changes in %s", s.in.Name, strings.Join(changed, ", "))
	}
}

// plain returns the words of a setting that can't refer to a secret.
func (s *service) plain(field string, words ...string) []string {
	return s.checkPlain(field, s.asDeployed(words)...)
}

// checkPlain refuses the references in the words of a setting, and notes their secrets.
func (s *service) checkPlain(field string, words ...string) []string {
	text := strings.Join(words, " ")
	if m := reference.FindStringSubmatch(text); m != nil {
		s.refuse(field, "%s is not set, and a generated or stored value works only in `environment`; set it in .env", m[1])
		return nil
	}
	s.noteSecrets(field, words...)
	return words
}

// noteSecrets reports the project's secrets in the words of a setting.
func (s *service) noteSecrets(field string, words ...string) {
	text := strings.Join(words, " ")
	for _, secrets := range []map[string]string{s.vars.secrets, s.vars.fallback.secrets} {
		for name, value := range secrets {
			if len(value) >= minReplaced && strings.Contains(text, value) || slices.Index(words, value) > 0 {
				s.note("%s.%s contains the value of %s, which the history keeps in clear text", s.path, field, name)
			}
		}
	}
}
