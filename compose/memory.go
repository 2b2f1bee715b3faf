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

// maxRemembered is the size of the plain values in a memory, which has to fit into the inventory.
const maxRemembered = 16 << 10

// memory is the part of the inventory that describes the variables.
type memory struct {
	// plain has the values that specs show in clear text, and "" for the variables that were empty or not set. It hides the secret's
	// value of the same name, which stays for the specs of earlier revisions.
	plain   map[string]string
	sources map[string]source
}

// source says where a variable came from. A credential in the secret needs none, since it always stays.
type source struct {
	// File is the env file that has it.
	File string `json:"file,omitempty"`
	// Shell means that it was exported, or typed.
	Shell bool `json:"shell,omitempty"`
	// Credential marks one that is plain, since a spec shows it.
	Credential bool `json:"credential,omitempty"`
	// Varies means that included projects have several values. None of them is stored.
	Varies bool `json:"varies,omitempty"`
}

// memoryOf returns the memory of an inventory. It is empty if a person has damaged it.
func memoryOf(inventory api.Fields) memory {
	return memory{
		plain:   decodeMap[string](inventory.String(config.InventoryVariables)),
		sources: decodeMap[source](inventory.String(config.InventorySources)),
	}
}

// wasSet reports whether a variable whose stored value is "" was empty, as opposed to not set.
func (m memory) wasSet(name string) bool {
	_, hasSource := m.sources[name]
	return hasSource
}

func (m memory) addTo(inventory api.Fields) {
	if len(m.plain) > 0 {
		inventory[config.InventoryVariables] = api.Str(encodeMap(m.plain))
	}
	if len(m.sources) > 0 {
		inventory[config.InventorySources] = api.Str(encodeMap(m.sources))
	}
}

func encodeMap[T string | source](m map[string]T) string {
	text, _ := json.Marshal(m) // these types marshal
	return string(text)
}

// recording stores the variables of an apply.
type recording struct {
	*conversion
	settings map[string]string
	fields   []string // the values in the specs, without secrets
}

// remember stores each variable, once all objects are converted, and names those that change. It leaves the variables that the files
// don't name as they are: another apply may read more files.
func (p *conversion) remember() {
	v, old := &p.vars, p.vars.stored
	p.memory = memory{plain: map[string]string{}, sources: map[string]source{}}
	maps.Copy(p.memory.plain, old.plain)
	maps.Copy(p.memory.sources, old.sources)

	r := recording{conversion: p, settings: maps.Clone(old.settings())}
	for _, key := range v.unneeded {
		p.memory.plain[key] = ""
	}
	for key, text := range v.settings {
		r.settings[key] = text
		delete(p.memory.plain, key)
	}
	for key, object := range p.Objects {
		if !secret.Is(key) {
			r.fields = slices.AppendSeq(r.fields, maps.Values(object))
		}
	}

	for name := range v.absent {
		if _, isSet := v.used[name]; !isSet {
			r.recordAbsent(name)
		}
	}
	for name, value := range v.used {
		if v.kept[name] {
			r.recordKept(name, value)
		} else {
			r.recordGiven(name, value)
		}
	}

	r.trim()
	if !maps.Equal(r.settings, old.settings()) {
		p.store(secret.Settings, encodeMap(r.settings))
	}
}

func (r recording) forget(name string) {
	for _, key := range []string{name, beforeKey(name), lineKey(name)} {
		delete(r.memory.plain, key)
		delete(r.settings, key)
	}
	delete(r.memory.sources, name)
}

func (r recording) recordAbsent(name string) {
	r.forget(name)
	if r.vars.given[name] == referenceTo(name) {
		if slices.Contains(r.vars.stored.names, name) && !r.vars.stored.isAmbiguous(name) {
			r.note("%s changes, since it is no longer empty; it has its earlier value again", name)
		}
		return
	}

	r.memory.plain[name] = ""
	old, _ := r.vars.stored.value(name)
	if old != "" || (r.vars.emptyDiffers[name] && r.vars.stored.wasSet(name)) {
		r.note("%s changes, since it is no longer set", name)
	}
}

// recordKept stores a variable that is not set. It may change all the same: a part of it has, or the shell had replaced it.
func (r recording) recordKept(name, value string) {
	old, _ := r.vars.stored.value(name)
	if value == old || r.vars.reveal(value) == r.vars.reveal(old) {
		if value != "" {
			r.note("%s is not set, and keeps its stored value; %[1]s= in .env empties it", name)
		}
		return
	}

	from, text := r.memory.sources[name], r.settings[lineKey(name)]
	r.forget(name)
	r.put(name, value, source{File: from.File}, text)
}

func (r recording) recordGiven(name, value string) {
	v := &r.vars
	l, inFile := v.lines[name]
	_, exported := v.shell[name]
	isCredential := v.isCredential(r.source, name, value)
	if (v.varies[name] || (inFile && v.absent[name])) && !exported {
		r.forget(name)
		if !isCredential {
			r.memory.sources[name] = source{File: l.File, Varies: true}
		}
		return
	}

	r.forget(name)
	if inFile && (!exported || l.value == value) {
		r.put(name, value, source{File: l.File}, builtFromOthers(name, l))
		return
	}

	before, file, isKnown := v.withoutShell(name)
	switch {
	case !isCredential && !isKnown && v.hasUnknownSource(name): // what would hold without the shell is lost, and may be no default
		r.put(name, value, source{}, "")
	case isCredential || !exported || !isKnown:
		r.put(name, value, source{Shell: true}, "")
	case before == value && file != "":
		r.put(name, value, source{File: file}, v.stored.settings()[lineKey(name)])
	default:
		r.put(name, value, source{File: file, Shell: true}, builtFromOthers(name, l))
		r.putEntry(name, beforeKey(name), before)
	}
}

// hasUnknownSource reports whether a variable has a deployed value of which no apply has recorded the source, as 0.4.0 did not.
func (v *variables) hasUnknownSource(name string) bool {
	_, isStored := v.stored.value(name)
	return (isStored || v.inWholes[name]) && v.stored.sources[name] == source{}
}

// builtFromOthers returns the text of a line that names other variables, or "".
func builtFromOthers(name string, l line) string {
	if len(l.Uses) == 0 || slices.Contains(l.Uses, name) {
		return ""
	}
	return l.Line
}

// withoutShell returns the value that an exported variable would have without the shell, and its env file. It is not known if
// only the shell has ever given one.
func (v *variables) withoutShell(name string) (value, file string, isKnown bool) {
	if l, inFile := v.lines[name]; inFile {
		return v.reveal(l.value), l.File, true
	}

	from := v.stored.sources[name]
	if v.read[from.File] { // the line is gone
		return "", "", true
	}
	if before, wasReplaced := v.stored.value(beforeKey(name)); wasReplaced {
		return before, from.File, true
	}
	value, isStored := v.stored.value(name)
	return v.reveal(value), from.File, isStored && !from.Shell && (from.File != "" || value == "")
}

// put stores the value of a variable. text is the line that builds it from others, or "".
func (r recording) put(name, value string, from source, text string) {
	isCredential := r.vars.isCredential(r.source, name, value)
	value = r.vars.reveal(value)
	isPlain := r.isPlain(name, value, isCredential)
	if reference.MatchString(value) || (describesComputer(name) && !isPlain) { // a generated part is not known yet
		return
	}

	r.noteChange(name, value, isCredential && !isPlain)
	if text != "" {
		r.settings[lineKey(name)] = text
	}
	switch {
	case isPlain:
		from.Credential = isCredential
		r.memory.plain[name] = value
	case isCredential:
		r.store(name, value)
		if text == "" {
			return
		}
	default:
		r.settings[name] = value
	}
	r.memory.sources[name] = from
}

// putEntry stores another value of a variable than the one in force.
func (r recording) putEntry(name, key, value string) {
	old := r.vars.stored.plain
	if value == "" || value == old[name] || value == old[key] {
		r.memory.plain[key] = value
	} else {
		r.settings[key] = value
	}
}

// noteChange names a variable that gets another value. The peer compares those that stay in the secret.
func (r recording) noteChange(name, value string, isSealed bool) {
	old, isStored := r.vars.stored.value(name)
	isSame := old == value && (value != "" || !r.vars.emptyDiffers[name] || r.vars.stored.wasSet(name))
	switch {
	case !r.vars.stored.isDeployed || describesComputer(name) || isSame || (isSealed && old == referenceTo(name)):
	case !isStored:
		r.note("%s is stored for the first time", name)
	case value == "" || r.vars.reveal(old) != value:
		r.note("%s changes", name)
	}
}

// describesComputer reports whether a variable is about the computer or the command, and not about the project.
func describesComputer(name string) bool {
	return slices.Contains([]string{"PWD", "HOME", "USER"}, name) || strings.HasPrefix(name, "COMPOSE_")
}

// isPlain reports whether the inventory may have a value: a spec shows it, or it is there already. A short credential may occur in a
// spec by chance, so it must fill a whole field.
func (r recording) isPlain(name, value string, isCredential bool) bool {
	old := r.vars.stored.plain
	switch {
	case value == "":
		return true
	case confidential(name):
		return false
	case isCredential && (len(value) < minReplaced || r.vars.kept[name]):
		return slices.Contains(r.fields, api.Str(value)) || value == old[name]
	}

	quoted := api.Str(value)
	shows := func(field string) bool { return strings.Contains(field, quoted[1:len(quoted)-1]) }
	return value == old[name] || value == old[beforeKey(name)] || slices.ContainsFunc(r.fields, shows)
}

// trim moves the largest plain values to the settings, until the rest fits into the inventory.
func (r recording) trim() {
	plain := r.memory.plain
	smallestFirst := func(a, b string) int { return cmp.Or(len(plain[a])-len(plain[b]), strings.Compare(a, b)) }
	size := 0
	for _, name := range slices.SortedFunc(maps.Keys(plain), smallestFirst) {
		size += len(name + plain[name])
		if size > maxRemembered {
			r.settings[name] = plain[name]
			delete(plain, name)
		}
	}
}

// keepGenerated leaves the lengths of the generated values in the secret, which `peer secret rotate` needs.
func (p *conversion) keepGenerated() {
	values := p.Objects[secret.Key(p.Namespace, variablesSecret)]
	for _, name := range p.vars.stored.secret.Keys(secret.Generate) {
		if values != nil && !values.Has(api.Child(secret.Values, name)) {
			at := api.Child(secret.Generate, name)
			values[at] = p.vars.stored.secret[at]
		}
	}
}
