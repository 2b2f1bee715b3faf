package rollback

import (
	"regexp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/internal/secretname"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

// This file finds the credentials in the variables and commands of an earlier spec.

var secretReference = lazy.Regexp(`\$\{secret/([^:}]+):([^}]+)\}`)

// text is a variable or a command of a container.
type text struct {
	// name is that of the variable, which is one word. It is empty for a command.
	name  string
	words []string
}

func textAt(f api.Fields, path string) text {
	if _, name, isVariable := strings.Cut(path, ".env."); isVariable {
		return text{name, []string{f.String(path)}}
	}
	return text{words: f.Strings(path)}
}

func (t text) field() string {
	if t.name != "" {
		return api.Str(t.words[0])
	}
	return api.List(t.words...)
}

// credentials returns those that the text shows.
func (t text) credentials() []string {
	options := strings.Join(t.words, " ")
	found := secretname.Credentials(t.name, options)
	return slices.DeleteFunc(found, func(credential string) bool { return strings.Contains(credential, "${") })
}

// namedBy returns the value for a match of secretReference, and whether that may be a credential.
func namedBy(namespace string, match []string) (valueName, bool) {
	v := valueName{secret.Key(namespace, match[1]), match[2]}
	return v, !secret.IsVariables(v.secret) || secret.NamesCredential(v.name)
}

// referByPlace gives an edit the references that today's spec has in the place of its changed credentials, which it returns.
func (k Credentials) referByPlace(e peer.Edit, known []clearText) (replaced []clearText) {
	for _, path := range e.Fields.Paths() {
		if !pod.TakesReferences(path) || !secretReference().MatchString(k.now[e.Key][path]) {
			continue
		}

		old, now := textAt(e.Fields, path), textAt(k.now[e.Key], path)
		shown, next := old.credentials(), text{old.name, slices.Clone(old.words)}
		isChanged := func(c clearText) bool {
			isPart := func(credential string) bool { return strings.Contains(c.text, credential) }
			isCredential := slices.Contains(known, c) || secretname.IsCredential(c.name, c.text) || slices.ContainsFunc(shown, isPart)
			return isCredential && k.hasChanged(c.valueName, c.text)
		}

		for i := range old.words {
			for j, word := range now.words {
				isSamePlace := (i == 0 && j == 0) || (i > 0 && j > 0 && next.words[i-1] == now.words[j-1])
				if !isSamePlace && secretReference().ReplaceAllString(word, "") == "" { // a bare reference fits any word
					continue
				}
				next.words[i] = aroundReferences(next.words[i], func(rest string) string {
					rest, found := referLike(e.Key.Namespace, rest, word, isChanged)
					replaced = append(replaced, found...)
					return rest
				})
			}
		}
		if !slices.Equal(next.words, old.words) {
			e.Fields[path] = next.field()
		}
	}
	return replaced
}

// hole stands for a reference that an earlier text has of its own. No variable or word can contain it.
const hole = "\x00"

var anyReference = lazy.Regexp(`\$\{(secret|config)/[^}]*\}`)

// aroundReferences edits a text while holes stand for its references, so that no match begins or ends inside one.
func aroundReferences(text string, edit func(string) string) string {
	edited := edit(anyReference().ReplaceAllString(text, hole))
	for _, reference := range anyReference().FindAllString(text, -1) {
		edited = strings.Replace(edited, hole, reference, 1)
	}
	return edited
}

// referLike returns a word with those references of a model that stand for its changed credentials, if the rest of both is equal.
func referLike(namespace, word, model string, isChanged func(clearText) bool) (_ string, replaced []clearText) {
	literals := secretReference().Split(model, -1)
	var quoted []string
	for i, literal := range literals {
		literals[i] = anyReference().ReplaceAllString(literal, hole)
		quoted = append(quoted, regexp.QuoteMeta(literals[i]))
	}
	pattern, err := regexp.Compile(`(?s)^` + strings.Join(quoted, "(.*)") + `$`)
	if err != nil || !pattern.MatchString(word) {
		return word, nil
	}

	parts, out := pattern.FindStringSubmatch(word)[1:], literals[0]
	for i, match := range secretReference().FindAllStringSubmatch(model, -1) {
		v, mayBeCredential := namedBy(namespace, match)
		part := parts[i]
		if c := (clearText{v, part}); mayBeCredential && part != "" && !strings.Contains(part, hole) && isChanged(c) {
			part, replaced = v.reference(), append(replaced, c)
		}
		out += part + literals[i+1]
	}
	return out, replaced
}

// referByValue replaces some credentials wherever an edit has them, and leaves out the labels with one. stuck lists the other fields with
// one, which can't take a reference. Like a deploy, it accepts any image, and any value that only looks random.
func referByValue(e peer.Edit, known []clearText) (replaced []clearText, stuck []shownIn) {
	for _, path := range e.Fields.Paths() {
		if api.Match("spec.containers.*.image", path) {
			continue
		}
		for _, c := range known {
			if c.secret.Namespace != e.Key.Namespace || !c.isIn(secretReference().ReplaceAllString(e.Fields[path], " ")) {
				continue
			}

			switch {
			case pod.TakesReferences(path):
				e.Fields[path] = aroundReferences(e.Fields[path], func(rest string) string {
					return strings.ReplaceAll(rest, unquoted(c.text), c.reference())
				})
			case api.Below(path, "spec.labels"):
				delete(e.Fields, path)
			case secretname.ByLookAlone(c.name, c.text):
				continue
			default:
				stuck = append(stuck, shownIn{e.Key, path, c.name})
			}
			replaced = append(replaced, c)
		}
	}
	return replaced, stuck
}

// lostReferences returns the texts of an edit that still show a credential, and today refer to other ones instead. That happens if
// a script has changed together with its password.
func (k Credentials) lostReferences(e peer.Edit) (stuck []shownIn) {
	for _, path := range e.Fields.Paths() {
		field, today := e.Fields[path], k.now[e.Key][path]
		if !pod.TakesReferences(path) {
			continue
		}

		var lost []valueName
		for _, match := range secretReference().FindAllStringSubmatch(today, -1) {
			if v, mayBeCredential := namedBy(e.Key.Namespace, match); mayBeCredential && !strings.Contains(field, match[0]) {
				lost = append(lost, v)
			}
		}
		if len(lost) == 0 {
			continue
		}

		for _, credential := range textAt(e.Fields, path).credentials() {
			isCurrent := func(v valueName) bool {
				current, _ := k.current(v)
				return current == "" || strings.Contains(current, credential)
			}
			if !strings.Contains(today, unquoted(credential)) && !slices.ContainsFunc(lost, isCurrent) {
				stuck = append(stuck, shownIn{e.Key, path, lost[0].name})
				break
			}
		}
	}
	return stuck
}
