package peer

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
)

// affectsPlacement reports whether an edit of an object can move the pods and volumes of others.
func affectsPlacement(key api.Key) bool {
	return selector.Is(key) || kinds.Catalog().Table(key.Kind).IsMachine
}

// effectsOfSelectors describes the effects of an edit of a Namespace or a Machine through spec.machines: the pods that have to leave
// their machines, and the members that gain or lose secrets.
func effectsOfSelectors(c *Core, next preview, edited api.Key, together map[api.Key]*lifecycle.Object) (list []string) {
	if !affectsPlacement(edited) {
		return nil
	}
	now, then := c.Cluster(nil), c.Cluster(together)
	concerns := func(namespace, machine string) bool {
		return edited == api.Key{Kind: selector.NamespaceKind, Name: namespace} || edited == api.Key{Kind: "Machine", Name: machine}
	}

	for o := range lifecycle.Find(now, "Pod", func(o lifecycle.Outline) bool { return concerns(o.Key.Namespace, o.Machine) }) {
		machine := o.Select("status.machine").String("status.machine")
		if !o.Deleted && podkind.MustLeave(o, then) && !podkind.MustLeave(o, now) {
			list = append(list, fmt.Sprintf("%s has to leave %s%s", o.Key, machine, obstacle(c, next, o, together)))
		}
	}

	namespaces := now.Objects(selector.NamespaceKind)
	if selector.Is(edited) {
		namespaces = []*lifecycle.Object{together[edited]}
	}
	for _, namespace := range namespaces {
		before, after := selector.Of(now, namespace.Key.Name), selector.Of(then, namespace.Key.Name)
		for _, m := range now.Objects("Machine") {
			switch had, has := before.SharesSecrets(now, m.Key.Name), after.SharesSecrets(then, m.Key.Name); {
			case !concerns(namespace.Key.Name, m.Key.Name):
			case had && !has:
				list = append(list, fmt.Sprintf("%s erases the secrets of %s, and stops serving its sites", m.Key.Name, namespace.Key))
			case has && !had:
				list = append(list, fmt.Sprintf("%s gets the secrets of %s", m.Key.Name, namespace.Key))
			}
		}
	}
	return list
}

// obstacle returns a clause that says why a pod could not move, or "". The moves of volumes are planned apart.
func obstacle(c *Core, next preview, o *lifecycle.Object, together map[api.Key]*lifecycle.Object) string {
	if podkind.HasVolumes(o.Fields) || o.Fields.Has(podkind.FieldMachine) {
		return ""
	}

	kind := next.Kinds[o.Key.Kind].Kind
	steps, _ := c.engine.Plan(&kind, o, o, c.engine.GoalOf(&kind, o.Fields), together)
	for _, s := range steps {
		if s.Step == "schedule" && s.Blocked != "" {
			return ", but would stay there until it can move: " + s.Blocked
		}
	}
	return ""
}
