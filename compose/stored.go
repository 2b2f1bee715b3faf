package compose

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

// storedVariables describes the values that earlier applies have left in the cluster.
type storedVariables struct {
	names  []string // of the values in the project's secret
	memory memory
}

// storedIn returns a function that reads the stored variables once, and records a failure in v. It finds none in a nil cluster, and
// while the loader has yet to put the project's name among the outer variables.
func (v *variables) storedIn(ctx context.Context, c Cluster, outer types.Mapping) func() storedVariables {
	read := sync.OnceValue(func() storedVariables {
		stored, err := readStored(ctx, c, Namespace(outer[consts.ComposeProjectName]))
		if err != nil {
			v.failed = fmt.Errorf("read the stored variables: %w", err)
		}
		return stored
	})

	return func() storedVariables {
		if c == nil || outer[consts.ComposeProjectName] == "" {
			return storedVariables{}
		}
		return read()
	}
}

func readStored(ctx context.Context, c Cluster, namespace string) (storedVariables, error) {
	values, err := get(ctx, c, secret.Key(namespace, variablesSecret))
	if err != nil {
		return storedVariables{}, err
	}
	list, err := get(ctx, c, config.Key(namespace, inventory))
	if err != nil {
		return storedVariables{}, err
	}
	return storedVariables{names: api.Fields(values.GetFields()).Keys(secret.Values), memory: memoryOf(list.GetFields())}, nil
}

// survives reports whether a variable that is not set gets its stored value. It doesn't if included files have values of their own
// for it, since the stored one may be that of another file.
func (v *variables) survives(name string) bool {
	stored := v.stored()
	ambiguous := v.ofIncludes[name] || slices.Contains(stored.names, name+".2")
	isKnown := slices.Contains(stored.names, name) || stored.memory[name] != ""
	return isKnown && !stored.memory.wasEmpty(name) && !ambiguous
}

// keep returns the stored value of a variable, or a reference to it if it is secret.
func (v *variables) keep(name string) string {
	v.project.note("%s is not set, and keeps its stored value; %[1]s= empties it", name)
	if plain := v.stored().memory[name]; plain != "" {
		v.used[name] = plain
		return plain
	}

	v.kept[name] = true
	return referenceTo(name)
}

// variable returns a variable that is read outside of the Compose files, or else its stored value if that is not secret.
func (p *conversion) variable(name string) (string, bool) {
	if text, set := p.outerVariable(name); set {
		return text, true
	}
	return p.vars.recall(name, false)
}

// outerVariable returns a variable of the environment or of .env, and records its use.
func (p *conversion) outerVariable(name string) (string, bool) {
	text, set := p.source.Environment[name]
	if set {
		p.vars.used[name] = text
	}
	return text, set
}

// recall returns the stored value of a variable that is not secret. A default in the files takes precedence.
func (v *variables) recall(name string, hasDefault bool) (string, bool) {
	if hasDefault {
		v.useDefault(name)
		return "", false
	}
	if v.stored().memory[name] == "" {
		return "", false
	}
	return v.keep(name), true
}

// useDefault records that a variable which is not set gets the default in the files.
func (v *variables) useDefault(name string) {
	v.defaulted[name] = true
	if v.stored().memory[name] != "" {
		v.project.note("%s is not set, so the default in the files replaces its stored value", name)
	}
}

// passOn records the variables that a service passes on under their own names, and gives the missing ones their stored values.
func (v *variables) passOn(service string, env types.MappingWithEquals, outer types.Mapping) {
	for name, given := range env {
		if text, set := outer[name]; set && text == value(given) {
			v.used[name], v.templates[service+"."+name] = text, cmp.Or(v.templates[service+"."+name], "${"+name+"}")
		} else if given == nil && v.survives(name) {
			env[name], v.templates[service+"."+name] = new(v.keep(name)), "${"+name+"}"
		} else if given == nil {
			v.lacks[service+"."+name] = []string{name}
		}
	}
}

// storeUsed stores the variables that have reached the secret as a part of a service's value under their own names too, where a later
// apply looks for them.
func (p *conversion) storeUsed() {
	written := p.Objects[secret.Key(p.Namespace, variablesSecret)].Map(secret.Values)
	stored := p.vars.stored()

	for name, value := range p.vars.used {
		_, done := written[name]
		contains := func(whole string) bool { return whole == value || containsAsSecret(whole, value, confidential(name)) }
		if value != "" && !done && (slices.Contains(stored.names, name) || slices.ContainsFunc(slices.Collect(maps.Values(written)), contains)) {
			p.store(name, value)
		}
	}
}

// containsAsSecret reports whether a part is the password of a URL. If either has the name of a secret, any place in the whole counts.
func containsAsSecret(whole, part string, isNamedSecret bool) bool {
	return strings.Contains(whole, ":"+part+"@") || (isNamedSecret && strings.Contains(whole, part))
}
