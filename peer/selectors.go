package peer

import (
	"fmt"
	"slices"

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

// effectsOfSelectors describes the effects of an edit of a Namespace or a Machine: the pods that have to leave
// their machines, and the members that gain or lose secrets.
func effectsOfSelectors(c *Core, edited api.Key, together map[api.Key]*lifecycle.Object) (list []string) {
	if !affectsPlacement(edited) {
		return nil
	}
	now, then := c.Cluster(nil), c.Cluster(together)
	concerns := func(namespace, machine string) bool {
		return edited == api.Key{Kind: selector.NamespaceKind, Name: namespace} || edited == api.Key{Kind: "Machine", Name: machine}
	}

	pods := now.Find("Pod", func(o lifecycle.Outline) bool { return concerns(o.Key.Namespace, o.Machine) })
	list = podkind.Forecast(now, then, slices.Collect(pods))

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
				list = append(list, fmt.Sprintf("%s gets the secrets of %s that it uses", m.Key.Name, namespace.Key))
			}
		}
	}
	return list
}
