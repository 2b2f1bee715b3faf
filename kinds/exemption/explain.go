package exemption

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// Code is that of the finding which names an exemption.
const Code = "Exempt"

func explainer() lifecycle.Explainer {
	exempt := finding.Doc{Code: Code, Means: "An object keeps a less safe default from before an upgrade or a takeover."}
	return lifecycle.Explainer{
		Codes:    append(finding.OfRules(KindName), exempt),
		Findings: ofExemption,
		Affects:  ofCovered,

		Observed: true, Everywhere: true, // machines report the connections that use open-project
	}
}

func ofExemption(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	key := of.Object.Key
	if of.Object.Deleted {
		return nil
	}
	if key == Upgrade() {
		return []finding.Finding{unfinished(s.Cluster)}
	}

	entries := covered(s.Cluster, key)
	for _, t := range Topics() {
		if t.Name == key.Name && len(entries) > 0 {
			return []finding.Finding{t.notice(key, entries)}
		}
	}
	return nil
}

func unfinished(c lifecycle.Cluster) finding.Finding {
	f := finding.Finding{Code: Code, Severity: finding.Notice, Sentence: "all objects keep the defaults from before the upgrade"}
	if behind := level.Behind(c, level.Privacy); behind != "" {
		f.Sentence += ", since " + behind + " is not upgraded"
		f.Remedy = finding.Advise("Upgrade that machine, or remove it.")
	}
	return f
}

// ofCovered names the exemptions of an object to a person who asks about it, in one notice. Lists have one for each exemption.
func ofCovered(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	o := of.Object
	if !s.Asked || o.Deleted || o.Fields.Has("spec.parent.object") {
		return nil
	}

	names := []api.Key{o.Key}
	if of.Kind.Table.IsWorkload() {
		names = append(names, api.Key{Kind: selector.NamespaceKind, Name: o.Key.Namespace})
	}

	var notices []finding.Finding
	var keys []string
	for _, t := range Topics() {
		key := Use{Object: o.Key}.Key(t.Name)
		if entries := naming(covered(s.Cluster, key), names); len(entries) > 0 {
			notices = append(notices, t.notice(key, entries))
			keys = append(keys, key.String())
		}
	}
	if len(notices) <= 1 {
		return notices
	}

	return []finding.Finding{{
		Code: Code, Severity: finding.Notice, Sentence: "it keeps less safe defaults, by " + finding.List(keys),
		Remedy: finding.Run("`peer why EXEMPTION` says what each keeps, and what to prepare. Then end them with %s.",
			"peer delete "+strings.Join(keys, " ")),
	}}
}

// naming returns the entries that name one of some objects.
func naming(entries []string, objects []api.Key) (list []string) {
	for _, entry := range entries {
		named, _, _ := strings.Cut(entry, " ")
		for _, key := range objects {
			if named == key.String() {
				list = append(list, entry)
			}
		}
	}
	return list
}

func (t Topic) notice(key api.Key, entries []string) finding.Finding {
	const mostNamed = 5
	subject := entries[0]
	switch {
	case len(entries) > mostNamed:
		subject = fmt.Sprintf("each of %s and %d more", strings.Join(entries[:mostNamed], ", "), len(entries)-mostNamed)
	case len(entries) > 1:
		subject = "each of " + finding.List(entries)
	}

	remedy := finding.Run("Then end the exemption with %s.", "peer delete "+key.String())
	remedy.Text = t.Before + " " + remedy.Text
	return finding.Finding{
		Code: Code, Details: finding.Details{Check: t.Name}, Severity: finding.Notice, Remedy: remedy,
		Sentence: fmt.Sprintf("%s still %s, by %s", subject, t.Keeps, key),
	}
}
