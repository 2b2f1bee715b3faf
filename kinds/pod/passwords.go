package pod

import (
	"starling.dev/starling/api"
	"starling.dev/starling/internal/secretname"
)

// Password is a container's environment variable that has one in clear text.
type Password struct{ Container, Name, Value string }

// ObviousPasswords returns the variables of a spec that have a password in clear text, beyond reasonable doubt.
func ObviousPasswords(f api.Fields) (list []Password) {
	for container, c := range containersOf(f).All() {
		for name, value := range c.Env().All() {
			if len(references(value)) == 0 && secretname.IsObvious(name, value) {
				list = append(list, Password{container, name, value})
			}
		}
	}
	return list
}

// PlainPasswords returns the names of the [ObviousPasswords].
func PlainPasswords(f api.Fields) (names []string) {
	for _, p := range ObviousPasswords(f) {
		names = append(names, p.Name)
	}
	return names
}
