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

// maxPlain is the length of the longest value in a memory, which has to fit into the inventory.
const maxPlain = 256

// memory is the part of the inventory that describes the variables.
type memory struct {
	// plain has the values that only shape specs, "" for the variables that were empty or not set, and valuesKey. It hides the
	// secret's value of the same name, which stays for the specs of earlier revisions.
	plain   map[string]string
	sources map[string]source
}

// source says where a variable came from. A credential in the secret needs none, since it always stays.
type source struct {
	// File is the env file that has it.
	File string `json:"file,omitempty"`
	// Shell means that it was exported, or typed.
	Shell bool `json:"shell,omitempty"`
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
	settings, values map[string]string // see [store.settings] and [store.values]
	passed           map[string]bool   // see [variables.passed]
	fields           []string          // the values in the specs, without secrets
}

// remember stores each variable, once all objects are converted, and names those that change. It leaves the variables that the files
// don't name as they are: another apply may read more files.
func (p *conversion) remember() {
	v, old := &p.vars, p.vars.stored
	p.memory = memory{plain: map[string]string{}, sources: map[string]source{}}
	maps.Copy(p.memory.plain, old.plain)
	maps.Copy(p.memory.sources, old.sources)

	r := recording{conversion: p, settings: maps.Clone(old.settings()), values: maps.Clone(old.values()), passed: v.passed()}
	for _, key := range v.unneeded {
		p.memory.plain[key] = ""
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

	delete(p.memory.plain, valuesKey)
	if len(r.values) > 0 {
		p.memory.plain[valuesKey] = p.storeVersion(".values", encodeMap(r.values))
	}
	for key, text := range v.settings { // last, since the first version adds its key
		r.settings[key] = text
		delete(p.memory.plain, key)
	}
	if !maps.Equal(r.settings, old.settings()) {
		p.store(secret.Settings, encodeMap(r.settings))
	}
}

func (r recording) forget(name string) {
	for _, key := range []string{name, beforeKey(name), lineKey(name)} {
		delete(r.memory.plain, key)
		delete(r.settings, key)
		delete(r.values, key)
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
		r.putEntry(beforeKey(name), before, r.onlyShapes(name, value))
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
	_, inFile := r.vars.lines[name]
	if reference.MatchString(value) || (describesComputer(name) && !inFile) { // a generated part is not known yet
		return
	}

	r.noteChange(name, value, isCredential)
	if text != "" {
		r.settings[lineKey(name)] = text
	}
	if isCredential {
		r.store(name, value)
	} else {
		r.putEntry(name, value, r.onlyShapes(name, value))
	}
	if !isCredential || text != "" {
		r.memory.sources[name] = from
	}
}

// putEntry stores a value that is no credential.
func (r recording) putEntry(key, value string, isPlain bool) {
	if value == "" || (isPlain && len(value) <= maxPlain) {
		r.memory.plain[key] = value
	} else {
		r.values[key] = value
	}
}

// onlyShapes reports whether a spec shows the value of a variable, as it does a tag or a host, and no container gets it.
func (r recording) onlyShapes(name, value string) bool {
	if r.passed[name] {
		return false
	}
	if value == r.vars.stored.plain[name] { // its service may not be selected
		return true
	}

	quoted := api.Str(value)
	return slices.ContainsFunc(r.fields, func(field string) bool { return strings.Contains(field, quoted[1:len(quoted)-1]) })
}

// passed returns the variables whose values may reach a container.
func (v *variables) passed() map[string]bool {
	var names []string
	for _, origins := range []map[entry]origin{v.origins, v.words} {
		for _, o := range origins {
			names = append(names, o.Uses...)
		}
	}
	for _, l := range v.lines {
		names = append(names, l.Uses...)
	}

	passed := map[string]bool{}
	for _, name := range names {
		passed[name] = true
	}
	return passed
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

// keepGenerated leaves the lengths of the generated values in the secret, which `peer secret rotate` needs.
func (p *conversion) keepGenerated() {
	values := p.newValues()
	for _, name := range p.vars.stored.secret.Keys(secret.Generate) {
		if values != nil && !values.Has(api.Child(secret.Values, name)) {
			at := api.Child(secret.Generate, name)
			values[at] = p.vars.stored.secret[at]
		}
	}
}
