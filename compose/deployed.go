package compose

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/spec/envfile"
	"starling.dev/starling/kinds/secret"
)

// followDeployed reads the services' workloads, and puts the stored credentials into their environments. The conversion then gets the
// values that it would get with all variables set. A value that is written as it is deployed needs none.
func (p *conversion) followDeployed(ctx context.Context, c Cluster) error {
	p.deployed = map[string]api.Fields{}
	if !p.vars.stored.isDeployed && len(p.vars.stored.names) == 0 {
		return nil
	}

	for service, s := range p.source.AllServices() {
		if err := p.readDeployed(ctx, c, s); err != nil {
			return fmt.Errorf("read the deployed variables: %w", err)
		}
		_, isSelected := p.source.Services[service]

		for name, given := range s.Environment {
			at, old := entry{service, name}, p.deployedValue(s, name)
			stays, err := p.staysWhole(at, value(given), old, isSelected)
			if err != nil {
				return err
			}
			if stays {
				s.Environment[name] = &old
			} else if given != nil && *given != old && isSelected {
				s.Environment[name] = new(p.revealEntry(at, *given, old))
			}
		}
	}
	return p.vars.stored.failed
}

func (p *conversion) readDeployed(ctx context.Context, c Cluster, s types.ServiceConfig) error {
	for _, kind := range []string{"Deployment", "Job"} {
		old, err := get(ctx, c, api.Key{Kind: kind, Namespace: Namespace(p.source.Name), Name: nameOf(p.hostOf(s).Name)})
		if old != nil || err != nil {
			p.deployed[s.Name] = old.GetFields()
			return err
		}
	}
	return nil
}

// deployedValue returns a variable of a service's container in the cluster. For a service that is not deployed, it returns a reference
// to the value that was stored under its name.
func (p *conversion) deployedValue(s types.ServiceConfig, name string) string {
	whole := entry{s.Name, name}.whole()
	if p.deployed[s.Name] == nil && slices.Contains(p.vars.stored.names, whole) {
		return referenceTo(whole)
	}
	return p.deployed[s.Name].String(api.Child(p.environmentPath(s), name))
}

// environmentPath returns the path of a service's variables in its workload.
func (p *conversion) environmentPath(s types.ServiceConfig) string {
	if p.hostOf(s).Name != s.Name {
		return api.Child("spec.containers", guestContainer(s.Name)) + ".env"
	}
	return app + "env"
}

// revealEntry returns a value of an environment with its stored credentials. A new one that is just a reference stays so.
func (p *conversion) revealEntry(at entry, text, deployed string) string {
	if deployed == "" && reference.FindString(text) == text {
		return text
	}

	o := p.vars.origins[at]
	revealed := p.vars.reveal(text)
	o.isKept = revealed != text
	p.vars.origins[at] = o
	return revealed
}

// staysWhole reports whether a value has to stay as it is deployed: the secret has it only as a whole, and a part is not set.
// It fails if the rest has changed.
func (p *conversion) staysWhole(at entry, text, deployed string, isSelected bool) (bool, error) {
	v, o := &p.vars, p.vars.origins[at]
	unknown := v.unknown(o.Uses)
	isWhole := slices.ContainsFunc(referredTo(deployed), func(name string) bool { return strings.Contains(name, ".") })
	for _, name := range o.Uses {
		v.inWholes[name] = v.inWholes[name] || isWhole
	}
	if len(unknown) == 0 || !isWhole || v.reveal(text) == v.reveal(deployed) {
		return false, nil
	}

	path, lacks := "services."+at.service+".environment."+at.name, v.unknown(o.Lacks)
	if !fits(v.reveal(o.Pattern), v.reveal(deployed)) {
		if len(lacks) == 0 {
			return false, nil
		}
		if isSelected {
			return false, halfChanged(path, lacks[0])
		}
	}

	for _, name := range unknown {
		delete(v.absent, name) // or it would be stored as empty
	}
	if isSelected {
		p.note("%s stays as it was deployed, since %s is not set; set it once, or empty it with %[2]s= in .env",
			path, slices.Concat(lacks, unknown)[0])
	}
	delete(v.origins, at)
	return true, nil
}

func halfChanged(whole, part string) error {
	return fmt.Errorf("%s has changed, but its part %s is neither set nor stored; set it once, or empty it with %[2]s= in .env", whole, part)
}

// unknown returns those of some variables that are not set, and whose last value is not known either.
func (v *variables) unknown(names []string) (unknown []string) {
	for _, name := range names {
		_, isSet := v.used[name]
		_, isStored := v.stored.value(name)
		isGenerated := v.given[name] == referenceTo(name)
		if (!isSet && !isStored && !isGenerated) || (v.kept[name] && v.stored.isAmbiguous(name)) {
			unknown = append(unknown, name)
		}
	}
	return unknown
}

// pattern returns a text with the values of its variables, and a hole for each unknown one.
func (v *variables) pattern(text string, values map[string]string) string {
	pattern, _ := substitute(text, func(name string) (string, bool) { // it has worked with the values
		if len(v.unknown([]string{name})) > 0 {
			return envfile.Hole, true
		}
		value, set := values[name]
		return value, set
	})
	return pattern
}

// fits reports whether a pattern becomes a text if its holes are filled.
func fits(pattern, text string) bool {
	matches, _ := regexp.MatchString(`(?s)^`+strings.ReplaceAll(regexp.QuoteMeta(pattern), envfile.Hole, ".*")+`$`, text)
	return matches
}

// asDeployed gives words the stored credentials that they refer to, if the service's workload shows them in clear text already.
func (s *service) asDeployed(words []string) []string {
	words = slices.Clone(words)
	for i, word := range words {
		if !reference.MatchString(word) {
			continue
		}

		revealed := s.vars.reveal(word)
		quoted := api.Str(revealed)
		shows := func(field string) bool { return strings.Contains(field, quoted) }
		if slices.ContainsFunc(slices.Collect(maps.Values(s.deployed[s.in.Name])), shows) {
			words[i] = revealed
		}
	}
	return words
}

// settleReferences chooses among the ways to write a value of an environment. A change would restart the service, so that is the
// deployed one if it gives the same value. Else it is one that refers to its credentials.
func (p *conversion) settleReferences() {
	for service, s := range p.source.Services {
		fields := p.Objects[p.workload(s)]
		for name, written := range fields.Map(p.environmentPath(s)) {
			at, path := entry{service, name}, api.Child(p.environmentPath(s), name)
			o, old, text := p.vars.origins[at], p.deployedValue(s, name), value(s.Environment[name])
			if old == written {
				continue
			}

			sealed, canSeal := p.withReferences(o.template)
			switch {
			case (reference.MatchString(old) || o.isKept) && p.afterApply(old) == text:
				fields[path] = api.Str(old)
			case canSeal:
				fields[path] = api.Str(sealed)
			case o.isKept && !reference.MatchString(text):
				p.store(at.whole(), text)
				fields[path] = api.Str(referenceTo(at.whole()))
			}

			if !strings.Contains(fields.String(path), referenceTo(at.whole())) { // the conversion may have stored it as a whole
				delete(p.Objects[secret.Key(p.Namespace, variablesSecret)], api.Child(secret.Values, at.whole()))
			}
		}
	}
}

// afterApply replaces the references in a text with the values that they have once the project is applied.
func (p *conversion) afterApply(text string) string {
	written := p.Objects[secret.Key(p.Namespace, variablesSecret)].Map(secret.Values)
	return reference.ReplaceAllStringFunc(text, func(ref string) string {
		if value, changes := written[referredTo(ref)[0]]; changes {
			return value
		}
		return p.vars.reveal(ref)
	})
}

// withReferences returns a template with references to its credentials. It fails if there are none, or if the result would
// escape a reference, or show a password or a variable that no spec shows yet.
func (p *conversion) withReferences(template string) (text string, ok bool) {
	written := p.Objects[secret.Key(p.Namespace, variablesSecret)].Map(secret.Values)
	works := true
	text, err := substitute(template, func(name string) (string, bool) {
		value, set := p.vars.used[name]
		_, isPlain := p.memory.plain[name]
		isGenerated := p.vars.given[name] == referenceTo(name)
		switch {
		case p.vars.varies[name] || (set && p.vars.absent[name]):
			works = false
		case isGenerated || (set && !isPlain && (value == referenceTo(name) || written[name] == p.vars.reveal(value))):
			return referenceTo(name), true
		case set && !isPlain:
			works = false
		}
		return value, set
	})

	text = p.vars.fallback.conceal(p.vars.conceal(text))
	works = works && err == nil && !escapedReference.MatchString(text)
	return text, works && reference.MatchString(text) && !hasPassword(reference.ReplaceAllString(text, ""))
}

// referredTo returns the names of the stored values that a text refers to.
func referredTo(text string) (names []string) {
	for _, m := range reference.FindAllStringSubmatch(text, -1) {
		names = append(names, m[1])
	}
	return names
}
