package exemption

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
)

const (
	// KindName is the name of the kind.
	KindName = "Exemption"
	// FieldCovers lists the uses that an exemption covers.
	FieldCovers = "spec.covers"
)

// Kind returns the kind Exemption. It has no steps.
func Kind() lifecycle.Kind {
	return lifecycle.Kind{
		Table:     table(),
		Targets:   []lifecycle.Target{{Name: api.TargetReady, Goal: true, Doc: "The exemption is in force."}},
		Explainer: explainer(),
		Admission: lifecycle.Admission{Privilege: privilege},
	}
}

// Key returns the key of a topic's exemption in a namespace.
func Key(namespace, topic string) api.Key {
	return api.Key{Kind: KindName, Namespace: namespace, Name: topic}
}

// Upgrade returns the key of the exemption that covers everything until all machines are upgraded.
func Upgrade() api.Key { return Key(api.DefaultNamespace, "upgrade") }

// Is reports whether a key is that of an exemption.
func Is(key api.Key) bool { return key.Kind == KindName }

func table() api.Table {
	return api.Table{
		Name: KindName, Plural: "exemptions", Namespaced: true, Level: 4,
		Columns: []string{FieldCovers},
		Doc: "An Exemption keeps an earlier default for objects that existed before an upgrade, because the new default could cut " +
			"them off. The upgrade writes it, and `peer delete` ends it. Adding to one takes the role " +
			"privileged. Its name identifies the default." + topicDocs(),
		Fields: []api.Field{
			{Path: FieldCovers, Type: api.TypeStrings, Since: level.Privacy,
				Doc: "The objects that keep the earlier default. An entry may name a part of one, such as a port."},

			{Path: "lifecycle.target", Type: api.TypeString, Default: `"ready"`, Enum: []string{api.TargetReady},
				Doc: "The exemption's target."},
		},
		Groups: []api.Group{
			{Path: "spec", Doc: "The desired state, which people write."},
			{Path: "lifecycle", Doc: "The point of its lifecycle that the exemption should reach."},
		},
	}
}

func topicDocs() string {
	var text strings.Builder
	for _, t := range Topics() {
		fmt.Fprintf(&text, " With %s, an object still %s.", t.Name, t.Keeps)
	}
	return text.String() + " The exemption " + Upgrade().Name + " stands for all of them until every machine is upgraded."
}

// privilege lets the people of a namespace end its exemptions, wholly or in part. All else concerns the cluster.
func privilege(d *lifecycle.Draft, e lifecycle.Edited) string {
	if !Is(e.Key) {
		return ""
	}

	had := covered(d.Cluster, e.Key)
	switch {
	case e.Key == Upgrade() || slices.ContainsFunc(had, namesMachine):
		return e.Key.String() + " concerns the whole cluster"
	case e.Deletes:
		return ""
	case !Exists(d.Cluster, e.Key) || len(without(e.After.Strings(FieldCovers), had)) > 0:
		return e.Key.String() + " would bring an earlier default back"
	}
	return ""
}

func namesMachine(entry string) bool { return strings.HasPrefix(entry, "machine/") }
