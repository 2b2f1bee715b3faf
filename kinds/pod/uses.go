package pod

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
)

// Values of spec.containers.*.onChange, beside the names of signals.
const (
	ChangeRestart = "restart"
	ChangeNone    = "none"
)

// FieldPins is the field in which a parent fixes the versions of the values that a pod uses.
const FieldPins = "spec.parent.pins"

// use is one place where a container uses a config or a secret.
type use struct {
	source string // "config/NAME" or "secret/NAME"
	name   string // of the value; empty for all values
	mount  string // empty for a reference, and for the credentials of a share
	live   bool   // the files are replaced while the container runs
}

func (u use) key(namespace string) api.Key {
	if name, ok := strings.CutPrefix(u.source, "secret/"); ok {
		return secret.Key(namespace, name)
	}
	return config.Key(namespace, strings.TrimPrefix(u.source, "config/"))
}

// reference matches ${config/NAME:VALUE} and ${secret/NAME:VALUE}. A second dollar sign makes it plain text. It
// also matches incomplete references and the plural of a kind, so that they can be refused.
var reference = regexp.MustCompile(`(\$?)\$\{((?:config|secret)s?/[^:}]*)(?::([^}]*)\})?`)

// expand replaces the references in a variable or a word.
func expand(text string, value func(use) string) string {
	if !strings.Contains(text, "${") {
		return text
	}
	return reference.ReplaceAllStringFunc(text, func(found string) string {
		m := reference.FindStringSubmatch(found)
		if m[1] != "" {
			return found[1:]
		}
		return value(use{source: m[2], name: m[3]})
	})
}

// references returns the uses in a variable or a word.
func references(text string) (list []use) {
	expand(text, func(u use) string {
		list = append(list, u)
		return ""
	})
	return list
}

// mountSource returns the config or secret of a mount, or "" if it has none.
func mountSource(m mountView) string {
	switch {
	case m.HasConfig():
		return "config/" + m.Config()
	case m.HasSecret():
		return "secret/" + m.Secret()
	}
	return ""
}

// sourceOf is [mountSource] for validation, which names a mount by its path.
func sourceOf(f api.Fields, mount string) string {
	for _, kind := range []string{"config", "secret"} {
		if f.Has(mount + "." + kind) {
			return kind + "/" + f.String(mount+"."+kind)
		}
	}
	return ""
}

func onChange(c containerView) string { return cmp.Or(c.OnChange(), ChangeRestart) }

func usesOf(f api.Fields, container string) []use { return usesIn(containersOf(f).Get(container)) }

func usesIn(c containerView) []use { return usesWith(c, wordsOf(c)) }

// usesWith is [usesIn] for a step, which reads the container's [wordsOf] in place of their fields.
func usesWith(c containerView, words []string) (list []use) {
	for _, word := range words {
		list = append(list, references(word)...)
	}
	for _, text := range c.Env().All() {
		list = append(list, references(text)...)
	}
	for name, m := range c.Mounts().All() {
		if u := (use{source: mountSource(m), name: m.File(), mount: name}); u.source != "" {
			u.live = u.name == "" && onChange(c) != ChangeRestart && !m.HasVolume()
			list = append(list, u)
		}
		list = append(list, credentialUses(m)...)
	}
	return list
}

// mayUse is a quick check that spares most pods the search for uses.
func mayUse(f api.Fields) bool {
	for path, v := range f {
		if strings.Contains(v, "${") || strings.HasSuffix(path, ".config") || strings.HasSuffix(path, ".secret") ||
			strings.HasSuffix(path, ".credentials") {
			return true
		}
	}
	return false
}

// Confidential reports whether a container of a pod gets a secret, or has got one before. The output of such a pod must be
// masked or stay out of its status: it may contain a value, and nothing erases it there.
func Confidential(f, status api.Fields) bool {
	return fields.PodStatus(status).HasConfidential() || (mayUse(f) && slices.ContainsFunc(Sources("", f), secret.Is))
}

// SecretUse is one place where a container gets values of a secret.
type SecretUse struct {
	Secret api.Key
	// Name is the name of the value, or empty for all values.
	Name string
	// Unpacked is true if the values are archives, whose files the container gets.
	Unpacked bool
}

// SecretUses returns where the containers of a spec get secrets.
func SecretUses(namespace string, f api.Fields) (list []SecretUse) {
	for _, c := range containersOf(f).All() {
		for _, u := range usesIn(c) {
			if key := u.key(namespace); secret.Is(key) {
				unpacked := u.mount != "" && c.Mounts().Get(u.mount).Unpack()
				list = append(list, SecretUse{Secret: key, Name: u.name, Unpacked: unpacked})
			}
		}
	}
	return list
}

// Sources implements [lifecycle.Kind.Sources] for every spec that has the fields of a pod.
func Sources(namespace string, f api.Fields) (keys []api.Key) {
	for _, c := range containersOf(f).All() {
		for _, u := range usesIn(c) {
			keys = append(keys, u.key(namespace))
		}
	}
	return keys
}

// Pins returns the current versions of the values that a pod's spec uses, as the value of [FieldPins]. It lists each
// existing source, and "SOURCE:NAME@VERSION" for each existing value. It returns "" if the spec uses none.
func Pins(namespace string, f api.Fields, v lifecycle.Cluster) string {
	if !mayUse(f) {
		return ""
	}
	var pins []string
	used := false
	for _, c := range containersOf(f).All() {
		for _, u := range usesIn(c) {
			used = true
			o, ok := v.Object(u.key(namespace))
			if !ok || o.Deleted {
				continue
			}
			pins = append(pins, u.source)
			for name, value := range config.Entries(o.Fields) {
				if u.name == "" || u.name == name {
					pins = append(pins, u.source+":"+name+"@"+config.Version(value))
				}
			}
		}
	}
	slices.Sort(pins)
	if !used {
		return ""
	}
	return api.List(slices.Compact(pins)...)
}

// versions returns the pinned versions of the values that u covers, by name.
func (u use) versions(pins []string) map[string]string {
	found := map[string]string{}
	for _, pin := range pins {
		rest, ok := strings.CutPrefix(pin, u.source+":")
		if at := strings.LastIndex(rest, "@"); ok && at >= 0 && (u.name == "" || u.name == rest[:at]) {
			found[rest[:at]] = rest[at+1:]
		}
	}
	return found
}

// Effects says what happens to the containers of a spec when some values of a config or secret change.
func Effects(f api.Fields, source api.Key, changed func(name string) bool) (list []string) {
	if !mayUse(f) {
		return nil
	}
	for container, c := range containersOf(f).All() {
		uses := slices.DeleteFunc(usesIn(c), func(u use) bool {
			return u.key(source.Namespace) != source || u.name != "" && !changed(u.name)
		})
		switch how := onChange(c); {
		case len(uses) == 0:
		case slices.ContainsFunc(uses, func(u use) bool { return !u.live }):
			list = append(list, "container "+container+" restarts")
		case how == ChangeNone:
			list = append(list, "container "+container+" gets the new files")
		default:
			list = append(list, "container "+container+" gets the new files and "+how)
		}
	}
	return list
}

// referenceRules checks the references in the text at a path.
func referenceRules(text, path string, add api.Report) {
	for _, u := range references(text) {
		if u.name == "" || api.CheckName(u.key("").Name) != nil {
			add(path, "the reference to %s is invalid; name an object of the same namespace and one of its values, "+
				"as in ${secret/db:password}", u.source)
		}
	}
}

// useRules checks how a container uses configs and secrets.
func useRules(f api.Fields, container string, add api.Report) {
	at, c := containerPath(container), containersOf(f).Get(container)
	for _, variable := range f.Keys(at + ".env") {
		path := api.Child(at+".env", variable)
		referenceRules(f.String(path), path, add)
	}
	for _, word := range wordsOf(c) {
		referenceRules(word, at, add)
	}
	if how := f.String(at + ".onChange"); how != "" && how != ChangeRestart && how != ChangeNone && !signals[how] {
		add(at+".onChange", "%q is unknown; write restart, none, or a signal such as SIGHUP", how)
	}
	for _, name := range f.Keys(at + ".mounts") {
		mount := api.Child(at+".mounts", name)
		u := use{source: sourceOf(f, mount)}
		switch err := api.CheckName(u.key("").Name); {
		case u.source != "" && err != nil:
			add(mount, "%v", err)
		case u.source == "" && f.Has(mount+".file"):
			add(mount+".file", "only a mount of a config or secret can name a file")
		case u.source == "" && f.Has(mount+".unpack"):
			add(mount+".unpack", "only a config or secret can be unpacked")
		}
	}
}
