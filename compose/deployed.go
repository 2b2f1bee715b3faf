package compose

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// followDeployed reads the services' deployed variables. A value that lacks a variable, and would lose a stored value with it, stays
// as deployed. Services that are not selected count too, or the memory would record their variables as empty.
func (p *conversion) followDeployed(ctx context.Context, c Cluster) error {
	if len(p.vars.stored().names) == 0 {
		return nil
	}

	for service, s := range p.source.AllServices() {
		_, isSelected := p.source.Services[service]
		deployed, err := p.deployedEnvironment(ctx, c, s)
		if err != nil {
			return fmt.Errorf("read the deployed variables: %w", err)
		}

		for name, old := range deployed {
			at, text := service+"."+name, value(s.Environment[name])
			lacks := p.vars.needed(at, old, text)
			if unusable := slices.Concat(p.vars.escapedIn(text), lacks); len(unusable) > 0 {
				if isSelected {
					p.note("services.%s.environment.%s stays as it was deployed, since %s is not set; set it once, or empty it with %[3]s=",
						service, name, unusable[0])
					p.vars.keepAll(referredTo(old))
				}
				s.Environment[name] = &old
				p.vars.keepAll(lacks)
			}
			p.vars.deployed[at] = old
		}
	}
	return nil
}

// settleReferences chooses among the ways to refer to the secret that give a service the same value. A change would restart it, so that
// is the deployed one, or else the one that an apply without the variables writes.
func (p *conversion) settleReferences() {
	inSecret := p.inSecret()
	for service, s := range p.source.Services {
		fields := p.Objects[p.workload(s)]
		for name, written := range fields.Map(p.environmentPath(s)) {
			at, path := service+"."+name, api.Child(p.environmentPath(s), name)
			old := p.vars.deployed[at]
			if old == written {
				continue
			}

			if reference.MatchString(old) && p.vars.resolve(old) == value(s.Environment[name]) {
				fields[path] = api.Str(old)
			} else if other, ok := p.withoutVariables(p.vars.templates[at], inSecret); ok {
				fields[path] = api.Str(other)
			}
		}
	}
}

// withoutVariables returns a template with references to its variables in the secret. It fails if there are none, or if the result would
// escape a reference, or show a password or a variable that no spec shows yet.
func (p *conversion) withoutVariables(template string, inSecret []string) (text string, ok bool) {
	isAmbiguous, reveals := false, false
	text, err := substitute(template, func(name string) (string, bool) {
		value, set := p.vars.used[name]
		_, isPlain := p.memory[name]
		isAmbiguous = isAmbiguous || p.vars.ofIncludes[name] || len(p.vars.lacks[name]) > 0
		if (set && !isPlain && slices.Contains(inSecret, name)) || p.vars.given[name] == referenceTo(name) {
			return referenceTo(name), true
		}
		reveals = reveals || (set && !isPlain)
		return value, set
	})

	text = p.vars.fallback.conceal(p.vars.conceal(text))
	works := err == nil && !isAmbiguous && !reveals && !escapedReference.MatchString(text)
	return text, works && reference.MatchString(text) && !hasPassword(reference.ReplaceAllString(text, ""))
}

// hasPassword reports whether a text contains a password, whatever the name of its variable.
func hasPassword(text string) bool {
	return len(pod.PlainPasswords(api.Fields{app + "env.TEXT": api.Str(text)})) > 0
}

// environmentPath returns the path of a service's variables in its workload.
func (p *conversion) environmentPath(s types.ServiceConfig) string {
	if p.hostOf(s).Name != s.Name {
		return api.Child("spec.containers", guestContainer(s.Name)) + ".env"
	}
	return app + "env"
}

// deployedEnvironment returns the variables that a service's container has in the cluster. For a service that is not deployed, it
// returns references to the values that were stored under its name.
func (p *conversion) deployedEnvironment(ctx context.Context, c Cluster, s types.ServiceConfig) (map[string]string, error) {
	for _, kind := range []string{"Deployment", "Job"} {
		old, err := get(ctx, c, api.Key{Kind: kind, Namespace: Namespace(p.source.Name), Name: nameOf(p.hostOf(s).Name)})
		if old != nil || err != nil {
			return api.Fields(old.GetFields()).Map(p.environmentPath(s)), err
		}
	}

	left := map[string]string{}
	for _, stored := range p.vars.stored().names {
		if name, isOwn := strings.CutPrefix(stored, s.Name+"."); isOwn {
			left[name] = referenceTo(stored)
		}
	}
	return left, nil
}

// needed returns the missing variables without which the new text of SERVICE.NAME would lose a stored value.
func (v *variables) needed(at, deployed, text string) []string {
	if !v.loses(deployed, text) {
		return nil
	}
	return v.newlyMissing(v.lacks[at])
}

// escapedIn returns the missing variables whose references in a text follow a $, and so would not be replaced.
func (v *variables) escapedIn(text string) (names []string) {
	for _, m := range escapedReference.FindAllStringSubmatch(text, -1) {
		if v.given[m[1]] == referenceTo(m[1]) {
			names = append(names, m[1])
		}
	}
	return names
}

// newlyMissing returns those of some missing variables that were not empty in the last apply too.
func (v *variables) newlyMissing(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return v.stored().memory.wasEmpty(name) })
}

func (v *variables) keepAll(names []string) {
	for _, name := range names {
		v.kept[name] = true
	}
}

// loses reports whether a new text lacks a stored value that the deployed one refers to.
func (v *variables) loses(deployed, text string) bool {
	return slices.ContainsFunc(reference.FindAllString(deployed, -1), func(ref string) bool {
		return !strings.Contains(text, ref) && !strings.Contains(text, v.resolve(ref))
	})
}

// referredTo returns the names of the stored values that a text refers to.
func referredTo(text string) (names []string) {
	for _, m := range reference.FindAllStringSubmatch(text, -1) {
		names = append(names, m[1])
	}
	return names
}

// resolve replaces the references to the variables that are set with their values.
func (v *variables) resolve(text string) string {
	return reference.ReplaceAllStringFunc(text, func(ref string) string {
		name := referredTo(ref)[0]
		if v.used[name] == "" || v.ofIncludes[name] {
			return ref
		}
		return v.used[name]
	})
}
