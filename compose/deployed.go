package compose

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/interpolation"
	"github.com/compose-spec/compose-go/v2/tree"
	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
)

// incompleteField lists in the inventory the values, as SERVICE.NAME, that were stored although one of their variables was not set.
// Later applies that lack a variable may replace these, since nothing is lost.
const incompleteField = "spec.values.incomplete"

// incompleteMark follows a value of a service's environment that lacks a variable, until the loader has merged the files.
const incompleteMark = "\x00"

// markingCasts returns the loader's casts, and those that add incompleteMark. The loader calls a cast right after the substitution.
func (v *variables) markingCasts(casts map[tree.Path]interpolation.Cast) map[tree.Path]interpolation.Cast {
	casts = maps.Clone(casts)
	casts[tree.NewPath("services", tree.PathMatchAll, "environment", tree.PathMatchAll)] = func(text string) (any, error) {
		if v.lacked {
			return text + incompleteMark, nil
		}
		return text, nil
	}
	return casts
}

// takeMarks removes incompleteMark from the services, and records the values that had it.
func (v *variables) takeMarks(project *types.Project) {
	for service, s := range project.AllServices() {
		for name, given := range maps.Clone(s.Environment) {
			if bare, marked := strings.CutSuffix(name, incompleteMark); marked { // an entry of a list, without a =
				delete(s.Environment, name)
				s.Environment[bare] = given
			} else if text, marked := strings.CutSuffix(value(given), incompleteMark); marked {
				s.Environment[name], v.incomplete[service+"."+name] = &text, true
			}
		}
	}
}

// followDeployed lets the services' variables keep their deployed references to the project's secret: if those give the same value, since
// another reference would restart the service, and if the new value lacks a part that was stored only within the whole.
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
			given := s.Environment[name]
			if given == nil || !reference.MatchString(old) {
				continue
			}
			if p.vars.wouldLose(service+"."+name, old) {
				p.note("services.%s.environment.%s lacks a variable, and so keeps its stored value as a whole", service, name)
				delete(p.vars.incomplete, service+"."+name)
			} else if !p.vars.resolvesTo(old, *given) {
				continue
			}

			s.Environment[name] = &old
			for _, m := range reference.FindAllStringSubmatch(old, -1) {
				p.vars.kept[m[1]] = true
			}
		}
	}
	return nil
}

// deployedEnvironment returns the variables that a service's container has in the cluster.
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
	return nil, nil
}

// wouldLose reports whether an incomplete value would replace a complete one that was stored as a whole.
func (v *variables) wouldLose(at, deployed string) bool {
	return v.incomplete[at] && refersToWhole(deployed) && !slices.Contains(v.stored().incomplete, at)
}

// refersToWhole reports whether a text refers to a value that is stored as SERVICE.NAME.
func refersToWhole(text string) bool {
	return slices.ContainsFunc(reference.FindAllStringSubmatch(text, -1), func(m []string) bool { return strings.Contains(m[1], ".") })
}

// resolvesTo reports whether a text becomes want, once the variables that are set replace its references.
func (v *variables) resolvesTo(text, want string) bool {
	return want == reference.ReplaceAllStringFunc(text, func(ref string) string {
		name := reference.FindStringSubmatch(ref)[1]
		if v.used[name] == "" || v.ofIncludes[name] {
			return ref
		}
		return v.used[name]
	})
}
