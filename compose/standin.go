package compose

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/site"
)

// guardKinds says by which means a route refuses visitors.
type guardKinds struct{ login, ranges bool }

// guardKindsOf returns those of a route, with what it inherits. A fork's password does not count.
func guardKindsOf(f api.Fields, r site.Route) guardKinds {
	o := site.Options(api.Key{}, f, r)
	if o == nil {
		return guardKinds{}
	}

	hasPassword := o.Basic != nil && o.Basic.Secret != fork.LoginSecret
	return guardKinds{login: hasPassword || o.Forward != nil, ranges: len(o.Allow) > 0}
}

// unguardedPath returns a path that the site from labels guards, and that another serves without that guard, or "". A written site
// may have its own users and ranges, and decides alone about a path that the labels have closed.
func unguardedPath(namespace string, labelled, other api.Fields) string {
	for _, route := range slices.Concat(site.Routes(labelled), site.Routes(other)) {
		path := hostGuard{path: route.Path}
		ours, theirs := path.routeIn(labelled), path.routeIn(other)
		if ours.At == "" || theirs.At == "" || isClosed(labelled, ours) {
			continue
		}

		wanted, given := guardKindsOf(labelled, ours), guardKindsOf(other, theirs)
		isWeaker := (wanted.login && !given.login) || (wanted.ranges && !given.ranges)
		isOutdated := wanted != guardKinds{} && !isHandWritten(other) &&
			!maps.Equal(guardSettings(namespace, labelled, ours.At), guardSettings(namespace, other, theirs.At))
		if isWeaker || isOutdated {
			return route.Path
		}
	}
	return ""
}

// isClosed reports whether a route refuses all visitors.
func isClosed(f api.Fields, r site.Route) bool {
	return slices.Equal(f.Strings(r.At+".allow"), []string{denyAll})
}

func hasAnyGuard(f api.Fields) bool {
	return slices.ContainsFunc(site.Routes(f), func(r site.Route) bool { return guardKindsOf(f, r) != guardKinds{} })
}
