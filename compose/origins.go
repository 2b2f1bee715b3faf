package compose

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/interpolation"
	"github.com/compose-spec/compose-go/v2/tree"
	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/internal/envfile"
	"starling.dev/starling/internal/lazy"
)

// origin describes where the parts of one text come from. The zero value is that of a text which a Compose file has in full.
type origin struct {
	envfile.Origin
	// template is the text, if it stands in a Compose file.
	template string
	// outline is the result with the names of its variables in place of their values, each between two [envfile.Hole].
	outline string
	values  map[string]string
	// isOpaque means that the text comes from outside the Compose files, and has no outline.
	isOpaque bool
	// escapes means that the file has written a reference to the project's secret as text, with $$.
	escapes bool
}

// needsSealing reports whether a word may differ in a spec.
func (o origin) needsSealing() bool { return o.escapes || !o.isLiteral() }

func (o origin) isLiteral() bool { return !o.isOpaque && !strings.Contains(o.outline, envfile.Hole) }

// fill puts the values into an outline, or a word of one.
func (o origin) fill(outline string) string {
	parts := strings.Split(outline, envfile.Hole)
	for i := 1; i < len(parts); i += 2 {
		parts[i] = o.values[parts[i]]
	}
	return strings.Join(parts, "")
}

// outlineOf returns the outline of a template. The name of the project is no secret.
func outlineOf(template string, values map[string]string) string {
	outline, _ := substitute(template, func(name string) (string, bool) { // it has worked with the values
		value, set := values[name]
		if value == "" || name == consts.ComposeProjectName {
			return value, set
		}
		return envfile.Hole + name + envfile.Hole, true
	})
	return outline
}

// originMark stands between a text that a container gets and the index of its origin, until the loader has merged the files.
const originMark = "\x00origin "

// markingCasts returns the loader's casts, and those that add originMark. The loader calls a cast right after the substitution.
func (v *variables) markingCasts(casts map[tree.Path]interpolation.Cast) map[tree.Path]interpolation.Cast {
	casts = maps.Clone(casts)
	text := func(text string) (any, error) {
		if text == v.last.template {
			return text, nil
		}
		return v.mark(text, v.last), nil
	}
	word := func(word string) (any, error) {
		if !v.last.needsSealing() || slices.Contains([]string{"CMD", "CMD-SHELL", "NONE"}, word) { // the loader checks these
			return word, nil
		}
		return v.mark(word, v.last), nil
	}

	service := tree.NewPath("services", tree.PathMatchAll)
	postStart, preStop := service.Next("post_start").Next(tree.PathMatchList), service.Next("pre_stop").Next(tree.PathMatchList)
	preStart := service.Next("pre_start").Next(tree.PathMatchList)
	for _, at := range []tree.Path{service, preStart, postStart, preStop} {
		casts[at.Next("environment").Next(tree.PathMatchAll)] = text
	}
	for _, at := range []tree.Path{
		service.Next("entrypoint"), service.Next("command"), preStart.Next("entrypoint"), preStart.Next("command"),
		postStart.Next("command"), preStop.Next("command"),
	} {
		casts[at], casts[at.Next(tree.PathMatchList)] = v.markLine, word
	}
	test := service.Next("healthcheck").Next("test")
	casts[test], casts[test.Next(tree.PathMatchList)] = word, word
	return casts
}

func (v *variables) mark(text string, o origin) string {
	v.marked = append(v.marked, o)
	return text + originMark + strconv.Itoa(len(v.marked)-1)
}

// markLine splits a command that is written as one line, and marks its words. As in Docker, a variable may give several.
func (v *variables) markLine(line string) (any, error) {
	o := v.last
	if !o.needsSealing() {
		return line, nil
	}

	var words, outlines types.ShellCommand
	if err := words.DecodeMapstructure(v.reveal(line)); err != nil {
		return nil, err
	}
	_ = outlines.DecodeMapstructure(o.outline) // without any, all words are opaque

	marked := []any{}
	for i, word := range words {
		gives := func(outline string) bool { return v.reveal(o.fill(outline)) == word }
		at := i
		if len(outlines) != len(words) || !gives(outlines[i]) {
			at = slices.IndexFunc(outlines, gives)
		}

		if at < 0 {
			marked = append(marked, v.mark(word, origin{Origin: o.Origin, isOpaque: true}))
		} else {
			own := origin{Origin: o.Origin, outline: outlines[at], values: o.values, escapes: reference.MatchString(outlines[at])}
			marked = append(marked, v.mark(o.fill(own.outline), own))
		}
	}
	return marked, nil
}

// unmark returns a text without originMark, and its origin if it had one.
func (v *variables) unmark(marked string) (text string, o origin, isMarked bool) {
	text, index, _ := strings.Cut(marked, originMark)
	i, err := strconv.Atoi(index)
	if err != nil || i < 0 || i >= len(v.marked) {
		return marked, origin{}, false
	}
	return text, v.marked[i], true
}

// wordAt names a word of one of a service's commands, and hookAt the setting of one of its hooks.
func wordAt(service, setting string, i int) entry { return entry{service, fmt.Sprint(setting, " ", i)} }
func hookAt(moment string, i int) string          { return fmt.Sprint(moment, ".", i+1) }

// takeMarks removes originMark from the services, and records the origins of their variables and words.
func (v *variables) takeMarks(project *types.Project) {
	for service, s := range project.AllServices() {
		for name, o := range v.unmarkEnvironment(s.Environment) {
			v.origins[entry{service, name}] = o
		}

		v.unmarkWords(service, "entrypoint", s.Entrypoint)
		v.unmarkWords(service, "command", s.Command)
		if s.HealthCheck != nil {
			v.unmarkWords(service, "healthcheck", s.HealthCheck.Test)
		}
		for moment, hooks := range map[string][]types.ServiceHook{"post_start": s.PostStart, "pre_stop": s.PreStop} {
			for i, h := range hooks {
				v.unmarkWords(service, hookAt(moment, i), h.Command)
				for name, o := range v.unmarkEnvironment(h.Environment) {
					v.words[entry{service, hookAt(moment, i) + "." + name}] = o
				}
			}
		}
	}
}

func (v *variables) unmarkWords(service, setting string, words []string) {
	outlines := slices.Clone(words)
	for i, word := range words {
		if text, o, isMarked := v.unmark(word); isMarked {
			words[i], v.words[wordAt(service, setting, i)], outlines[i] = text, o, o.outline
		}
	}
	outline := shellVariable().ReplaceAllString(strings.Join(outlines, " "), envfile.Hole+"$1$2"+envfile.Hole)
	v.commands = append(v.commands, outline)
}

// shellVariable matches a variable that the container's shell inserts, which a Compose file writes as $$NAME.
var shellVariable = lazy.Regexp(`\$(\w+)|\$\{(\w+)(?::?[-?][^}]*)?\}`)

func (v *variables) unmarkEnvironment(env types.MappingWithEquals) map[string]origin {
	origins := map[string]origin{}
	for name, given := range maps.Clone(env) {
		if bare, _, isMarked := strings.Cut(name, originMark); isMarked { // an entry of a list, without a =
			delete(env, name)
			env[bare] = given
			continue
		}

		text, o, isMarked := v.unmark(value(given))
		if !isMarked {
			continue
		}
		if o.fill(o.outline) != text { // an entry of a list begins with its name
			o.outline = strings.TrimPrefix(o.outline, name+"=")
			o.Pattern = strings.TrimPrefix(o.Pattern, name+"=")
		}
		env[name], origins[name] = &text, o
	}
	return origins
}

// passedOn returns the origin of a variable that a service passes on under its own name.
func (v *variables) passedOn(name, text string) origin {
	v.addVariant(name, text)
	values := map[string]string{name: text}
	return origin{Origin: envfile.Origin{Uses: []string{name}}, outline: envfile.Hole + name + envfile.Hole, values: values}
}

// passOn gives the variables that a service passes on under their own names their values and origins.
func (v *variables) passOn(service string, env types.MappingWithEquals) {
	for name, given := range env {
		at := entry{service, name}
		if _, isBuilt := v.origins[at]; isBuilt {
			continue
		}
		if text, set := v.outer[name]; given != nil && (!set || text != *given) {
			if v.inFiles[assignment{name, *given}] { // of an included project
				v.origins[at] = v.passedOn(name, v.use(name, *given))
			}
			continue
		}

		v.emptyDiffers[name] = true
		text, set := v.lookUp(name)
		o := v.passedOn(name, text)
		if set {
			env[name] = &text
		} else {
			v.absent[name] = true
			o.Lacks, o.Pattern = o.Uses, envfile.Hole
		}
		v.origins[at] = o
	}
}
