package compose

import (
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

// memory is the part of the inventory that lets a later apply do without the variables. It holds no secret.
type memory struct {
	// Values has the variables that stand in specs in clear text, and "" for those that were empty. An empty one gets no value from
	// the secret, where that stays since the specs of earlier revisions refer to it.
	Values map[string]string `json:"values,omitempty"`
	// Equal has a fingerprint for each deployed value that an apply without the variables would write in another way.
	Equal []string `json:"equal,omitempty"`
}

// memoryOf returns the memory of an inventory. It is empty if a person has damaged it.
func memoryOf(inventory api.Fields) memory {
	var m memory
	if json.Unmarshal([]byte(inventory.String(config.InventoryVariables)), &m) != nil {
		return memory{}
	}
	return m
}

func (m memory) addTo(inventory api.Fields) {
	if len(m.Values) > 0 || len(m.Equal) > 0 {
		text, _ := json.Marshal(m) // strings marshal
		inventory[config.InventoryVariables] = api.Str(string(text))
	}
}

func (m memory) wasEmpty(name string) bool {
	value, known := m.Values[name]
	return known && value == ""
}

// fingerprint stands for the fact that two ways to write a service's variable give the same value.
func fingerprint(at, deployed, other string) string {
	return config.Version(at + "\x00" + deployed + "\x00" + other)
}

// remember fills the project's memory, once all objects are converted.
func (p *conversion) remember() {
	inSecret := slices.Concat(p.vars.stored().names, p.Objects[secret.Key(p.Namespace, variablesSecret)].Keys(secret.Values))
	p.memory.Values = p.plainValues(inSecret)
	if len(inSecret) == 0 && p.Objects[secret.Key(p.Namespace, variablesSecret)] == nil {
		return
	}
	for _, name := range p.emptyVariables() {
		p.memory.Values[name] = ""
	}

	withoutVariables := func(name string) (string, bool) {
		value, set := p.vars.used[name]
		_, isPlain := p.memory.Values[name]
		if (set && !isPlain && slices.Contains(inSecret, name)) || p.vars.kept[name] || p.vars.given[name] == referenceTo(name) {
			return referenceTo(name), true
		}
		return value, set
	}
	for at, written := range p.vars.written {
		other, err := substitute(p.vars.templates[at], withoutVariables)
		if err == nil && other != written && reference.MatchString(other) && len(p.vars.newlyMissing(p.vars.lacks[at])) == 0 {
			p.memory.Equal = append(p.memory.Equal, fingerprint(at, written, other))
		}
	}
	slices.Sort(p.memory.Equal)
}

// plainValues returns the variables whose values can be read in the objects anyway. One that is also in the secret must be a whole field.
func (p *conversion) plainValues(inSecret []string) map[string]string {
	var fields []string
	for key, object := range p.Objects {
		if !secret.Is(key) {
			fields = slices.AppendSeq(fields, maps.Values(object))
		}
	}

	plain, size := map[string]string{}, 0
	for _, name := range slices.Sorted(maps.Keys(p.vars.used)) {
		value := p.vars.used[name]
		isShown := func(field string) bool {
			return field == api.Str(value) || (!slices.Contains(inSecret, name) && strings.Contains(field, strings.Trim(api.Str(value), `"`)))
		}
		if value == "" || confidential(name) || size+len(name+value) > maxRemembered {
			continue
		}
		if value == p.vars.stored().Values[name] || slices.ContainsFunc(fields, isShown) { // its service may not be selected
			plain[name], size = value, size+len(name+value)
		}
	}
	return plain
}

// emptyVariables returns the variables that are empty now, and the stored ones that stay so.
func (p *conversion) emptyVariables() []string {
	stored := p.vars.stored()
	names := slices.Collect(maps.Keys(p.vars.used))
	for _, name := range stored.names {
		if stored.wasEmpty(name) && p.source.Environment[name] == "" {
			names = append(names, name)
		}
	}
	for _, lacks := range p.vars.lacks {
		names = append(names, lacks...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return p.vars.used[name] != "" || p.vars.kept[name] })
}
