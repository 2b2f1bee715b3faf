package compose

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/envfile"
	"starling.dev/starling/kinds/secret"
)

// variablesSecret is the name of the secret with the values that come from outside the Compose files.
const variablesSecret = secret.Variables

var reference = regexp.MustCompile(`\$\{secret/` + variablesSecret + `:([^}]+)\}`)

func referenceTo(name string) string { return "${secret/" + variablesSecret + ":" + name + "}" }

// variables replaces ${NAME} while the files are loaded. A variable has the value of the shell, or else that of an env file, or else
// its stored one: see recall. A stored credential is a reference until it is known where it goes.
type variables struct {
	project *Project
	ask     func(string) (string, error)
	stored  *store
	failed  error

	// shell holds the exported variables, and outer also those of the project's env files.
	shell, outer types.Mapping
	// blank holds the variables that the shell has emptied. They are not in shell, since they have a stored value.
	blank map[string]bool
	// lines has the variables of the env files of the project and of those that it includes, and read the names of these files.
	lines map[string]line
	read  map[string]bool
	// inFiles holds all lines of these files, also those that another file hides.
	inFiles map[assignment]bool

	used   map[string]string // the values of the variables that the files name
	kept   map[string]bool   // those of them that have their stored value
	absent map[string]bool   // the variables that had no value at some place
	varies map[string]bool   // those that have several values, since included projects have their own
	given  map[string]string // for variables without a value: an answer, or a reference to a generated value
	// unset holds the variables that are empty because they are not set, if they are meant as variables.
	unset map[string]bool
	// emptyDiffers holds the variables that give another result at some place if they are empty than if they are not set.
	emptyDiffers map[string]bool
	// missingFiles lists, by service, the optional env files that are neither there nor stored. unneeded has the keys of those without
	// which the service has all its variables.
	missingFiles map[string][]string
	unneeded     []string
	// inWholes holds the variables of the values that the secret has only as a whole.
	inWholes map[string]bool
	// settings has the new entries for store.settings that are no values of variables.
	settings map[string]string

	// last is the origin of the text that was substituted last, and marked has those that originMark refers to.
	last   origin
	marked []origin
	// origins describes the values in the services' environments, and words the other texts that their containers get.
	origins, words map[entry]origin
	// commands has the outlines of the services' commands.
	commands []string

	// marksSecrets gives a reference to every confidential variable without a value, so that its uses can be found.
	marksSecrets bool
	// variants has the values of each variable, in the order of their first use.
	variants map[string][]string
	// shaping holds the variables that shape a spec.
	shaping map[string]bool
	// credentials caches isCredential, and secrets holds the credentials by their stored names, once collect has run.
	credentials map[assignment]bool
	secrets     map[string]string
	// absolute holds the paths that were written as absolute ones. After loading, all paths are.
	absolute map[string]bool
	home     string // replaces ~ in them
	expanded int    // bytes that variables have inserted
}

// line is a variable of an env file.
type line struct {
	envfile.Origin
	value string
}

// assignment is a variable with a value.
type assignment struct{ name, value string }

// entry names a value in a service's environment, or another of its settings.
type entry struct{ service, name string }

// whole returns the name under which the secret holds the entry's value, if it is secret as a whole.
func (e entry) whole() string { return e.service + "." + e.name }

func newVariables(project *Project, home string) variables {
	return variables{
		project: project, home: home, stored: &store{}, absolute: map[string]bool{},
		blank: map[string]bool{}, lines: map[string]line{}, read: map[string]bool{},
		used: map[string]string{}, kept: map[string]bool{}, absent: map[string]bool{}, varies: map[string]bool{},
		given: map[string]string{}, unset: map[string]bool{}, settings: map[string]string{}, origins: map[entry]origin{},
		emptyDiffers: map[string]bool{}, missingFiles: map[string][]string{}, inWholes: map[string]bool{},
		inFiles: map[assignment]bool{}, words: map[entry]origin{}, variants: map[string][]string{},
		credentials: map[assignment]bool{}, secrets: map[string]string{}, shaping: map[string]bool{},
	}
}

// substitute replaces the variables in a text. It doesn't log those that are not set.
func substitute(text string, lookUp template.Mapping) (string, error) {
	if envfile.CountVariables(text) > envfile.MaxVariables {
		return "", fmt.Errorf("a value has more than %d variables; write $$ for a $ that is meant as text", envfile.MaxVariables)
	}

	out, err := template.SubstituteWithOptions(text, lookUp, template.WithoutLogging)
	if invalid := (*template.InvalidTemplateError)(nil); errors.As(err, &invalid) { // it quotes the text
		return "", errors.New("a ${ begins no variable; write $$ for a $ that is meant as text")
	}
	return out, err
}

func (v *variables) substitute(text string, lookUp template.Mapping) (string, error) {
	v.last = origin{template: text}
	values := map[string]string{}
	out, err := substitute(text, func(name string) (string, bool) {
		value, ok := v.valueIn(text, name, lookUp)
		v.last.Uses = append(v.last.Uses, name)
		v.expanded += len(value)
		if v.expanded > envfile.MaxExpanded {
			v.failed = fmt.Errorf("the variables expand to more than %d MiB; mount large values as files", envfile.MaxExpanded>>20)
			return "", true
		}
		if ok {
			values[name] = value
			v.addVariant(name, value)
		}
		return value, ok
	})
	if err := cmp.Or(v.failed, v.stored.failed, err); err != nil {
		return "", err
	}

	v.last.Pattern, v.last.outline, v.last.values = v.pattern(text, values), outlineOf(text, values), values
	v.last.escapes = reference.MatchString(v.last.outline)
	if source := absoluteSource(out, v.home); source != "" && !strings.Contains(text, "PWD") {
		v.absolute[source] = true
	}
	return out, nil
}

// valueIn returns the value of a variable that a text names.
func (v *variables) valueIn(text, name string, lookUp template.Mapping) (string, bool) {
	if strings.Contains(text, "{"+name+"-") || strings.Contains(text, "{"+name+"+") {
		v.emptyDiffers[name] = true
	}
	if value, set := lookUp(name); set {
		return v.use(name, value), true
	}
	if !matters(text, name, lookUp) {
		return "", false
	}

	hasDefault := hasOperator(text, name, "-+")
	if value, kept := v.recall(name, hasDefault); kept {
		return value, true
	}
	if hasDefault {
		return "", false
	}

	value := v.supply(name, hasOperator(text, name, "?"))
	if _, answered := v.used[name]; !answered && (value != "" || isMeantAsVariable(name, text)) {
		v.absent[name] = true
	}
	if value == "" && v.absent[name] {
		v.last.Lacks = append(v.last.Lacks, name)
		v.unset[name] = true
	}
	return value, value != ""
}

// hasOperator reports whether a text names a variable with one of some operators, as in ${NAME:-default}.
func hasOperator(text, name, operators string) bool {
	for _, operator := range operators {
		if strings.Contains(text, "{"+name+string(operator)) || strings.Contains(text, "{"+name+":"+string(operator)) {
			return true
		}
	}
	return false
}

// matters reports whether a text depends on a variable that is not set. The parser also evaluates the B of ${A:-${B}} if A has a value.
func matters(text, name string, lookUp template.Mapping) bool {
	marked, err := substitute(text, func(other string) (string, bool) {
		if other == name {
			return envfile.Hole, true
		}
		return lookUp(other)
	})
	return err != nil || strings.Contains(marked, envfile.Hole) || hasOperator(text, name, "+")
}

// use records that the files name a variable which is set, and so those that its line names. It returns the value to insert.
func (v *variables) use(name, value string) string {
	if old, met := v.used[name]; met {
		if v.kept[name] {
			return old
		}
		v.varies[name] = v.varies[name] || old != value
		return value
	}

	v.used[name] = value
	if _, exported := v.shell[name]; exported {
		return value
	}
	for _, part := range v.lines[name].Uses {
		if text, set := v.outer[part]; set && part != name {
			v.use(part, text)
		}
	}
	return v.complete(name, value)
}

// isMeantAsVariable reports whether a name in a text is unlikely to be the part of a password after a $.
func isMeantAsVariable(name, text string) bool {
	return strings.Contains(text, "${"+name) || name == strings.ToUpper(name)
}

// supply returns the value for a variable that has none, and no stored one. A required one is never generated.
func (v *variables) supply(name string, isRequired bool) string {
	isGenerated := (generatedName().MatchString(name) && !isRequired) || (v.marksSecrets && confidential(name))
	value, known := v.given[name]

	switch {
	case value == referenceTo(name) && !isGenerated: // for another place, which does not require it
		return ""
	case known || v.failed != nil || v.stored.failed != nil:
	case isGenerated:
		v.given[name] = referenceTo(name)
	case v.ask != nil:
		v.given[name], v.failed = v.ask(name)
		v.used[name] = v.given[name]
	case !isRequired:
		v.given[name] = ""
		v.project.note("%s is not set, and so is empty; set it in .env", name)
	}
	return v.given[name]
}

// empty returns a line for each variable without a value, since that may be the cause of an error.
func (v *variables) empty() (lines string) {
	for _, name := range slices.Sorted(maps.Keys(v.given)) {
		if v.given[name] == "" {
			lines += "\nnote: " + name + " is not set"
		}
	}
	return lines
}

// newValues returns the spec that this apply gives the project's secret, or nil. passwords creates it.
func (p *conversion) newValues() api.Fields {
	return p.Objects[secret.Key(p.Namespace, variablesSecret)]
}

func (p *conversion) passwords() api.Fields {
	return p.object(secret.Key(p.Namespace, variablesSecret), "the variables")
}

// store adds a value to the project's secret. One without a value keeps its stored one, or is generated.
func (p *conversion) store(name, value string) {
	if value != "" {
		p.passwords()[api.Child(secret.Values, name)] = api.Str(value)
		return
	}
	if slices.Contains(p.vars.stored.names, name) {
		return
	}
	p.passwords()[api.Child(secret.Generate, name)] = api.Int(32)
	p.note("%s is not set, so it is generated once; see `peer secret reveal %s/%s %[1]s`", name, p.Namespace, variablesSecret)
}
