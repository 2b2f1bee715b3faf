package pod

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
)

// The runtime gets a word with a reference as it is written, and the step data gives it a table with the word's meaning. So no value
// reaches containerd's database.

// referringWords is read by the steps that provide the values, and by the step container. They don't read the spec's fields instead,
// since older peers would then disagree on whether the steps are done.
type referringWords struct {
	// Words has the [wordsOf] each container that has any.
	Words map[string][]string `path:"words"`
}

func deriveWords(spec api.Fields) (d referringWords) {
	for name, c := range fields.PodSpec(spec).Containers().All() {
		if words := wordsOf(c); len(words) > 0 {
			put(&d.Words, name, words)
		}
	}
	return d
}

// TakesReferences reports whether the field at a path of a pod's spec may have references to configs and secrets.
func TakesReferences(path string) bool {
	return slices.ContainsFunc([]string{
		"env.*", "command", "args", "probes.*.exec", "postStart.*.command", "postStart.*.env.*", "preStop.*.command", "preStop.*.env.*",
	}, func(field string) bool { return api.Match("spec.containers.*."+field, path) })
}

// wordsOf returns the words with references in a container's command, arguments, probes and hooks, sorted. A variable of a hook is the
// word NAME=value.
func wordsOf(c containerView) []string {
	words := slices.Concat(c.Command(), c.Args())
	for _, p := range c.Probes().All() {
		words = append(words, p.Exec()...)
	}
	postStart, preStop := hooksOf(c)
	for _, h := range slices.Concat(postStart, preStop) {
		words = slices.Concat(words, h.Command, h.Env)
	}

	var referring []string
	for _, word := range words {
		if len(references(word)) > 0 {
			referring = append(referring, word)
		}
	}
	slices.Sort(referring)
	return slices.Compact(referring)
}
