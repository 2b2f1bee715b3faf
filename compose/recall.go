package compose

import (
	"cmp"
	"fmt"

	"github.com/compose-spec/compose-go/v2/consts"

	"starling.dev/starling/internal/envfile"
)

// dropBlanks takes the empty variables out of the shell's that have a stored value. CI sets a secret that it lacks to "".
func (v *variables) dropBlanks() {
	for name, value := range v.shell {
		if value != "" {
			continue
		}
		if stored, _ := v.stored.value(name); stored != "" {
			v.blank[name] = true
			delete(v.shell, name)
		}
	}
}

// lookUp returns a variable that is named without a $.
func (v *variables) lookUp(name string) (string, bool) {
	if text, set := v.outer[name]; set {
		return v.use(name, text), true
	}
	return v.recall(name, false)
}

// lookUpResolved is like lookUp, for the variable of a config or secret. The loader has resolved it if it is set, and knows the
// variables of included projects.
func (v *variables) lookUpResolved(name, resolved string) (string, bool) {
	if resolved != "" {
		return v.use(name, resolved), true
	}
	return v.lookUp(name)
}

// recall returns the stored value of a variable that is not set, if it still counts. hasDefault says that the files give it a default.
func (v *variables) recall(name string, hasDefault bool) (string, bool) {
	from := v.stored.sources[name]
	lacksFile := from.File != "" && !v.read[from.File]
	if from.Varies && lacksFile {
		v.failed = fmt.Errorf("%s has its own value in each included project, and so is not stored; the apply needs %s", name, from.File)
		return "", false
	}

	value, counts := v.storedValue(name, hasDefault)
	_, ofOtherProject := v.lines[name]
	if !counts || ofOtherProject || name == consts.ComposeProjectName {
		if hasDefault {
			v.absent[name] = true
		}
		return "", false
	}
	if v.kept[name] {
		return v.used[name], true
	}

	v.used[name], v.kept[name] = value, true
	if !lacksFile {
		return value, true
	}
	if text := v.stored.settings()[lineKey(name)]; text != "" {
		v.used[name] = v.substituteLine(name, text)
	}
	return v.used[name], true
}

// storedValue decides which value a variable has that is not set. See docs/adr/0443.
func (v *variables) storedValue(name string, hasDefault bool) (value string, counts bool) {
	from := v.stored.sources[name]
	value, isStored := v.stored.value(name)
	isOrdinary := from != source{} && v.stored.settings()[lineKey(name)] == "" // a credential has a source only with its line
	isCredential := value != "" && (reference.MatchString(value) || (!isOrdinary && isNamedCredential(name, value)))
	before, wasReplaced := v.stored.value(beforeKey(name))

	switch {
	case !isStored:
		return "", false
	case isCredential || v.blank[name]:
		return value, true
	case wasReplaced: // by the shell, for one apply
		return before, from.File != "" && !v.read[from.File]
	case from.File != "":
		return value, !v.read[from.File]
	case value == "": // a password that was empty must not be generated
		return "", !from.Shell && generatedName().MatchString(name) && !hasDefault && len(v.read) == 0
	case from.Shell:
		return value, !hasDefault
	}
	return value, !hasDefault || len(v.read) == 0 // its source is not known, and may be a file
}

// substituteLine returns the value that the stored line of an absent env file has with today's variables.
func (v *variables) substituteLine(name, text string) string {
	r := envfile.Reader{Values: map[string]string{}, Origins: map[string]envfile.Origin{}, Fallback: v.recall}
	r.Outer = func(part string) (string, bool) {
		value, set := v.outer[part]
		if set {
			value = v.use(part, value)
		}
		return value, set
	}

	v.failed = cmp.Or(v.failed, r.Parse(text, v.stored.sources[name].File))
	return r.Values[name]
}

// complete returns the value of a line in an env file. If that lacks a part which was never stored, the stored whole value stays.
func (v *variables) complete(name, value string) string {
	l := v.lines[name]
	unknown := v.unknown(l.Lacks)
	stored, _ := v.stored.value(name)
	if len(unknown) == 0 || stored == "" || v.reveal(stored) == v.reveal(value) {
		for _, part := range l.Lacks {
			v.absent[part] = true
		}
		return value
	}

	if !fits(v.reveal(l.Pattern), v.reveal(stored)) {
		v.failed = halfChanged(name, unknown[0])
	}
	v.used[name], v.kept[name] = stored, true
	return stored
}

// reveal replaces the references to stored values in a text with these values.
func (v *variables) reveal(text string) string {
	return reference.ReplaceAllStringFunc(text, func(ref string) string {
		if value, found := v.stored.reveal(referredTo(ref)[0]); found {
			return value
		}
		return ref
	})
}
