package compose

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

// maxRemembered is the size of the values in a memory, which has to fit into the inventory.
const maxRemembered = 16 << 10

// memory is the part of the inventory that lets a later apply do without the variables. It has those that stand in specs in clear text,
// and "" for those that were empty. An empty one gets no value from the secret, where that stays for the specs of earlier revisions.
type memory map[string]string

// memoryOf returns the memory of an inventory. It is empty if a person has damaged it.
func memoryOf(inventory api.Fields) memory {
	var m memory
	if json.Unmarshal([]byte(inventory.String(config.InventoryVariables)), &m) != nil {
		return nil
	}
	return m
}

func (m memory) addTo(inventory api.Fields) {
	if len(m) > 0 {
		text, _ := json.Marshal(m) // strings marshal
		inventory[config.InventoryVariables] = api.Str(string(text))
	}
}

func (m memory) wasEmpty(name string) bool {
	value, known := m[name]
	return known && value == ""
}

// inSecret returns the names of the values that the project's secret has after the apply, without new generated ones.
func (p *conversion) inSecret() []string {
	return slices.Concat(p.vars.stored().names, p.Objects[secret.Key(p.Namespace, variablesSecret)].Keys(secret.Values))
}

// remember fills the project's memory, once all objects are converted. It keeps the variables that this apply has not met, since their
// services may not be selected.
func (p *conversion) remember() {
	p.memory = memory{}
	for name, value := range p.vars.stored().memory {
		if _, met := p.vars.used[name]; !met && !p.vars.defaulted[name] && !p.vars.kept[name] {
			p.memory[name] = value
		}
	}
	for _, lacks := range p.vars.lacks {
		for _, name := range lacks {
			if _, met := p.vars.used[name]; !met && !p.vars.kept[name] {
				p.memory[name] = ""
			}
		}
	}

	isPlain := p.plainTest()
	for name, value := range p.vars.used {
		if value == "" || isPlain(name, value) {
			p.memory[name] = value
		}
	}
	for name := range p.vars.ofIncludes { // each included file may have its own value
		delete(p.memory, name)
	}
	for _, name := range p.memory.trim() {
		p.note("%s is too large to be stored, so each apply needs it", name)
	}
}

// trim removes the largest variables until the rest fits into the inventory, and returns their names.
func (m memory) trim() (removed []string) {
	smallestFirst := func(a, b string) int { return cmp.Or(len(m[a])-len(m[b]), strings.Compare(a, b)) }
	size := 0
	for _, name := range slices.SortedFunc(maps.Keys(m), smallestFirst) {
		size += len(name + m[name])
		if size > maxRemembered {
			delete(m, name)
			removed = append(removed, name)
		}
	}
	return removed
}

// plainTest returns a function that reports whether a variable may be remembered. It may if a spec shows its value, and one that was
// remembered stays so until its value is secret. A variable that is also in the secret must fill a whole field.
func (p *conversion) plainTest() func(name, value string) bool {
	var fields []string
	for key, object := range p.Objects {
		if !secret.Is(key) {
			fields = slices.AppendSeq(fields, maps.Values(object))
		}
	}

	inSecret := p.inSecret()
	secrets := slices.Collect(maps.Values(p.Objects[secret.Key(p.Namespace, variablesSecret)]))
	return func(name, value string) bool {
		if confidential(name) || slices.Contains(inSecret, name) {
			return !confidential(name) && slices.Contains(fields, api.Str(value))
		}
		shows := func(field string) bool { return strings.Contains(field, strings.Trim(api.Str(value), `"`)) }
		isSecret := slices.ContainsFunc(secrets, shows) || hasPassword(value)
		last := p.vars.stored().memory[name]
		isSecret = isSecret || (value != last && p.isSecretOfLeftOut(name, value))
		return slices.ContainsFunc(fields, shows) || (last != "" && !isSecret)
	}
}

// isSecretOfLeftOut reports whether a service that is not selected uses a variable in a secret one, or as the password of a URL.
func (p *conversion) isSecretOfLeftOut(variable, text string) bool {
	for _, s := range p.source.DisabledServices {
		for name, whole := range s.Environment.ToMapping() {
			// A short text may match by chance.
			uses := len(text) >= minReplaced || strings.Contains(p.vars.templates[s.Name+"."+name], variable)
			if uses && containsAsSecret(whole, text, confidential(name)) {
				return true
			}
		}
	}
	return false
}
