package compose

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
)

// followDeployed compares the services' variables with the deployed ones that refer to the project's secret. One that lacks a variable,
// and would lose a stored value with it, stays as deployed. So does one with an equal value, since another reference would restart it.
func (p *conversion) followDeployed(ctx context.Context, c Cluster) error {
	if len(p.vars.stored().names) == 0 {
		return nil
	}

	for service, s := range p.source.Services {
		deployed, err := p.deployedEnvironment(ctx, c, s)
		if err != nil {
			return fmt.Errorf("read the deployed variables: %w", err)
		}

		for name, old := range deployed {
			at, text := service+"."+name, value(s.Environment[name])
			if lacks := p.vars.newlyMissing(p.vars.lacks[at]); len(lacks) > 0 && p.vars.loses(old, text) {
				p.note("services.%s.environment.%s stays as it was deployed, since %s is not set; set it once, or empty it with %[3]s=",
					service, name, lacks[0])
				s.Environment[name] = &old
				p.vars.keepAll(append(lacks, referredTo(old)...))
			} else if old != text && (p.vars.resolve(old) == text || slices.Contains(p.vars.stored().Equal, fingerprint(at, old, text))) {
				p.vars.deployed[at] = old
			}
		}
	}
	return nil
}

// deployedEnvironment returns the variables that a service's container has in the cluster. For a service that is not deployed, it
// returns references to the values that were stored under its name.
func (p *conversion) deployedEnvironment(ctx context.Context, c Cluster, s types.ServiceConfig) (map[string]string, error) {
	host, at := p.hostOf(s).Name, app+"env"
	if host != s.Name {
		at = api.Child("spec.containers", guestContainer(s.Name)) + ".env"
	}

	for _, kind := range []string{"Deployment", "Job"} {
		old, err := get(ctx, c, api.Key{Kind: kind, Namespace: Namespace(p.source.Name), Name: nameOf(host)})
		if old != nil || err != nil {
			return api.Fields(old.GetFields()).Map(at), err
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

// newlyMissing returns those of some missing variables that were not empty in the last apply too.
func (v *variables) newlyMissing(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return v.stored().wasEmpty(name) })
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
