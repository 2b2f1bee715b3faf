package compose

import (
	"maps"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/interpolation"
	"github.com/compose-spec/compose-go/v2/tree"
	"github.com/compose-spec/compose-go/v2/types"
)

// origin describes the substitution of one text.
type origin struct {
	template string
	// lacks has its variables that are empty because they are not set.
	lacks []string
	// secret is one of its variables that has a secret value, or "".
	secret string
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
		v.origins = append(v.origins, v.last)
		return text + originMark + strconv.Itoa(len(v.origins)-1), nil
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
			if i, err := strconv.Atoi(index); err == nil && i >= 0 && i < len(v.origins) {
				at := service + "." + name
				s.Environment[name], v.lacks[at] = &text, v.origins[i].lacks
				v.templates[at] = v.origins[i].template
				if rest, isEntry := strings.CutPrefix(v.templates[at], name+"="); isEntry && !strings.HasPrefix(text, name+"=") {
					v.templates[at] = rest
				}
			}
		}
	}
}
