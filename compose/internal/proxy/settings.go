package proxy

import (
	"fmt"
	"maps"
	"net/mail"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/BurntSushi/toml"
	"go.yaml.in/yaml/v4"
)

// Settings holds values by their paths, in the form of Traefik's labels: with dots between names, and commas in lists.
type Settings map[string]string

// IsTrue reads a boolean as Traefik does.
func IsTrue(text string) bool {
	value, _ := strconv.ParseBool(text)
	return value
}

// letsEncrypt is the directory from which proxies order certificates by default.
const letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

func isEmail(text string) bool {
	address, err := mail.ParseAddress(text)
	return err == nil && address.Address == text
}

// List splits a value at its commas and spaces.
func List(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

// Below returns the settings of a section, by the rest of their paths.
func (s Settings) Below(section string) Settings {
	inner := Settings{}
	for key, value := range s {
		if rest, ok := strings.CutPrefix(key, section+"."); ok {
			inner[rest] = value
		}
	}
	return inner
}

// Names returns the names within a section, sorted.
func (s Settings) Names(section string) []string {
	names := map[string]bool{}
	for key := range s.Below(section) {
		name, _, _ := strings.Cut(key, ".")
		names[name] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// Enabled reports whether a section is switched on, by its own value or by a setting in it.
func (s Settings) Enabled(section string) bool {
	if value, has := s[section]; has {
		return value == "" || IsTrue(value)
	}
	return len(s.Below(section)) > 0
}

// take returns a setting and removes it, so that those which nothing has used remain.
func (s Settings) take(key string) string {
	value := s[key]
	delete(s, key)
	return value
}

// LowerCase returns the settings with their paths in lower case.
func (s Settings) LowerCase() Settings {
	lower := Settings{}
	for _, key := range slices.Sorted(maps.Keys(s)) {
		lower[strings.ToLower(key)] = s[key]
	}
	return lower
}

// parseFlags returns the flags among the words of a command, in lower case.
func parseFlags(words []string) Settings {
	flags := Settings{}
	for i, word := range words {
		if !strings.HasPrefix(word, "-") {
			continue
		}

		name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		switch {
		case hasValue:
		case i+1 < len(words) && !strings.HasPrefix(words[i+1], "-"):
			value = words[i+1]
		default:
			value = "true"
		}

		name = strings.ToLower(name)
		if flags[name] != "" && strings.HasSuffix(name, ".middlewares") { // as some releases of Traefik do, so that no guard is lost
			value = flags[name] + "," + value
		}
		flags[name] = value
	}
	return flags
}

// parseFile reads TOML or YAML. Its errors quote nothing, since the file may hold passwords.
func parseFile(name, text string) (Settings, error) {
	format, unmarshal := "YAML", yaml.Unmarshal
	if strings.EqualFold(path.Ext(name), ".toml") {
		format, unmarshal = "TOML", toml.Unmarshal
	}

	var tree map[string]any
	if unmarshal([]byte(text), &tree) != nil {
		return nil, fmt.Errorf("%s is not valid %s", name, format)
	}

	s := Settings{}
	for key, value := range tree {
		s.add(key, value)
	}
	return s, nil
}

// add adds a value of a file, with all values in it.
func (s Settings) add(key string, value any) {
	child := func(name any) string { return key + "." + strings.ReplaceAll(fmt.Sprint(name), ".", "_") }

	switch v := value.(type) {
	case nil:
		s[key] = ""
	case map[string]any:
		if len(v) == 0 {
			s[key] = "true"
		}
		for name, inner := range v {
			s.add(child(name), inner)
		}
	case map[any]any:
		for name, inner := range v {
			s.add(child(name), inner)
		}
	case []any:
		var items []string
		for _, item := range v {
			items = append(items, fmt.Sprint(item))
		}
		s[key] = strings.Join(items, ",")
	default:
		s[key] = fmt.Sprint(v)
	}
}

// Fold returns Traefik's labels in one spelling, since it ignores their case. The names of routers, services and middlewares keep
// their first spelling, and the settings of middlewares, which may name headers, their own. Other labels stay as they are.
func Fold(labels map[string]string) Settings {
	const name, setting = 3, 4 // as in traefik.http.routers.NAME.SETTING

	folded, spellings := Settings{}, map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		written, parts := strings.SplitN(key, ".", setting+1), strings.SplitN(strings.ToLower(key), ".", setting+1)
		if parts[0] != "traefik" {
			folded[key] = labels[key]
			continue
		}

		if len(parts) > setting {
			object := strings.Join(parts[:setting], ".")
			if spellings[object] == "" {
				spellings[object] = written[name]
			}
			parts[name] = spellings[object]
			if parts[name-1] == "middlewares" {
				parts[setting] = written[setting]
			}
		}
		folded[strings.Join(parts, ".")] = labels[key]
	}
	return folded
}
