package dashboard

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
)

// minRepeated is the length from which a password is recognised inside other values. A shorter one, such as postgres, may mean
// something else there.
const minRepeated = 12

var (
	lineEnd = lazy.Regexp(`\r\n?|\n`)
	quoted  = lazy.Regexp(`^("[^"]*"|'[^']*')$`)
	// shellVariable matches ${NAME} and $NAME, but no reference to a secret or config.
	shellVariable = lazy.Regexp(`\$\{\w+[-:}]|\$[A-Z_]+\b`)
)

// parseVariables reads lines of the form NAME=VALUE. It removes the quotes around a value, and leaves the rest as it is: the parser
// of .env files would cut a password at its $, and refuse a reference to a secret.
func parseVariables(text string) (map[string]string, error) {
	variables := map[string]string{}
	for i, line := range lineEnd().Split(strings.TrimPrefix(text, "\ufeff"), -1) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}

		name, value, found := strings.Cut(line, "=")
		if !found || name == "" || strings.ContainsAny(name, " \t\"'") {
			return nil, fmt.Errorf("line %d of the variables is not of the form NAME=VALUE", i+1)
		}
		if quoted().MatchString(value) {
			value = value[1 : len(value)-1]
		}
		variables[name] = value
	}
	return variables, nil
}

// literalNotes names the variables that a shell or a .env file would read otherwise.
func literalNotes(variables map[string]string) (notes []string) {
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if shellVariable().MatchString(variables[name]) {
			notes = append(notes, "the $ in the value of "+name+" is text, and is not replaced with a variable")
		}
		if strings.Contains(variables[name], " #") {
			notes = append(notes, "the text from # on is part of the value of "+name)
		}
	}
	return notes
}

// movePasswords replaces the variables that contain a password with references to a secret, and returns its fields.
// A value with a reference stays, since that would not work inside a secret.
func movePasswords(deployment api.Fields, secretName string) api.Fields {
	names := pod.PlainPasswords(deployment)
	var long []string
	for _, name := range names {
		if value := deployment.String(api.Child(envField, name)); len(value) >= minRepeated {
			long = append(long, value)
		}
	}

	moved := api.Fields{}
	for _, name := range deployment.Keys(envField) {
		at := api.Child(envField, name)
		contains := func(text string) bool { return strings.Contains(deployment.String(at), text) }
		if contains("${secret/") || contains("${config/") {
			continue
		}
		if slices.Contains(names, name) || slices.ContainsFunc(long, contains) {
			moved[api.Child(secret.Values, name)] = deployment[at]
			deployment[at] = api.Str("${secret/" + secretName + ":" + name + "}")
		}
	}
	return moved
}
