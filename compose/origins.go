package compose

import (
	"maps"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/interpolation"
	"github.com/compose-spec/compose-go/v2/tree"
	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/internal/spec/envfile"
)

// origin describes the substitution of one text.
type origin struct {
	envfile.Origin
	// template is the text, if it stands in a Compose file.
	template string
	// secret is one of its variables that has a secret value, or "".
	secret string
	// isKept means that the value has a stored credential.
	isKept bool
}

// originMark stands between a value of a service's environment and the index of its origin, until the loader has merged the files.
const originMark = "\x00origin "

// markingCasts returns the loader's casts, one that adds originMark, and one that gives the commands of hooks a reference for their
// secrets, as if those were not set. The loader calls a cast right after the substitution.
func (v *variables) markingCasts(casts map[tree.Path]interpolation.Cast) map[tree.Path]interpolation.Cast {
	casts = maps.Clone(casts)
	casts[tree.NewPath("services", tree.PathMatchAll, "environment", tree.PathMatchAll)] = func(text string) (any, error) {
		if text == v.last.template {
			return text, nil
		}
		v.marked = append(v.marked, v.last)
		return text + originMark + strconv.Itoa(len(v.marked)-1), nil
	}

	inCommand := func(text string) (any, error) {
		if v.last.secret != "" {
			text = referenceTo(v.last.secret)
		}
		return text, nil
	}
	for _, moment := range []string{"post_start", "pre_stop"} {
		command := tree.NewPath("services", tree.PathMatchAll, moment, tree.PathMatchList, "command")
		casts[command], casts[command.Next(tree.PathMatchList)] = inCommand, inCommand
	}
	return casts
}

// takeMarks removes originMark from the services, and records the origins of their values.
func (v *variables) takeMarks(project *types.Project) {
	for service, s := range project.AllServices() {
		for name, given := range maps.Clone(s.Environment) {
			if bare, _, marked := strings.Cut(name, originMark); marked { // an entry of a list, without a =
				delete(s.Environment, name)
				s.Environment[bare] = given
				continue
			}

			text, index, _ := strings.Cut(value(given), originMark)
			i, err := strconv.Atoi(index)
			if err != nil || i < 0 || i >= len(v.marked) {
				continue
			}

			o := v.marked[i]
			if !strings.HasPrefix(text, name+"=") { // an entry of a list begins with its name
				o.template = strings.TrimPrefix(o.template, name+"=")
				o.Pattern = strings.TrimPrefix(o.Pattern, name+"=")
			}
			s.Environment[name] = &text
			v.origins[entry{service, name}] = o
		}
	}
}

// passOn gives the variables that a service passes on under their own names their values and origins.
func (v *variables) passOn(service string, env types.MappingWithEquals) {
	for name, given := range env {
		at := entry{service, name}
		_, isBuilt := v.origins[at]
		text, set := v.outer[name]
		if isBuilt || (given != nil && (!set || text != *given)) {
			continue
		}

		o := origin{template: "${" + name + "}", Origin: envfile.Origin{Uses: []string{name}}}
		v.emptyDiffers[name] = true
		if text, set := v.lookUp(name); set {
			env[name] = &text
		} else {
			v.absent[name] = true
			o.Lacks, o.Pattern = o.Uses, envfile.Hole
		}
		v.origins[at] = o
	}
}
