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

// lacksMark stands between a value of a service's environment and the variables that it lacks, until the loader has merged the files.
const lacksMark = "\x00lacks "

// markingCasts returns the loader's casts, one that adds lacksMark, and one that gives the commands of hooks a reference for their
// secrets, as if those were not set. The loader calls a cast right after the substitution.
func (v *variables) markingCasts(casts map[tree.Path]interpolation.Cast) map[tree.Path]interpolation.Cast {
	casts = maps.Clone(casts)
	casts[tree.NewPath("services", tree.PathMatchAll, "environment", tree.PathMatchAll)] = func(text string) (any, error) {
		if len(v.lastLacks) > 0 {
			text += lacksMark + strings.Join(v.lastLacks, " ")
		}
		return text, nil
	}

	inCommand := func(text string) (any, error) {
		if v.lastSecret != "" {
			text = referenceTo(v.lastSecret)
		}
		return text, nil
	}
	for _, moment := range []string{"post_start", "pre_stop"} {
		command := tree.NewPath("services", tree.PathMatchAll, moment, tree.PathMatchList, "command")
		casts[command], casts[command.Next(tree.PathMatchList)] = inCommand, inCommand
	}
	return casts
}

// takeMarks removes lacksMark from the services, and records the variables that follow it.
func (v *variables) takeMarks(project *types.Project) {
	for service, s := range project.AllServices() {
		for name, given := range maps.Clone(s.Environment) {
			if bare, _, marked := strings.Cut(name, lacksMark); marked { // an entry of a list, without a =
				delete(s.Environment, name)
				s.Environment[bare] = given
			} else if text, lacks, marked := strings.Cut(value(given), lacksMark); marked {
				s.Environment[name], v.lacks[service+"."+name] = &text, strings.Fields(lacks)
			}
		}
	}
}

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
			} else if old != text && p.vars.resolve(old) == text {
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
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(v.stored().emptied, name) })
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
