package network

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle"
)

// errorPages follows the configs that sites name as their error pages. It keeps no others, since a cluster may have many.
type errorPages struct {
	sources map[api.Key]sitekind.PageSource // by site; only of those that name a config
	pages   map[api.Key]*routing.Page       // by site; only those that exist
}

// subscribe returns the subscriptions of sites and of configs, which must be read in this order.
func (e *errorPages) subscribe() (sites, configs *subscription) {
	e.sources, e.pages = map[api.Key]sitekind.PageSource{}, map[api.Key]*routing.Page{}

	configs = &subscription{kind: "Config", update: e.updateConfig, known: func() (keys []api.Key) {
		for _, source := range e.sources {
			keys = append(keys, source.Config)
		}
		return keys
	}}
	updateSite := func(k api.Key, o *lifecycle.Object) {
		var source sitekind.PageSource
		if o != nil {
			source = sitekind.ErrorPageOf(k.Namespace, o.Fields)
		}

		if source.Config.Name == "" {
			delete(e.sources, k)
			delete(e.pages, k)
		} else if source != e.sources[k] {
			e.sources[k], configs.version = source, 0
		}
	}
	sites = &subscription{kind: "Site", update: updateSite, known: func() []api.Key { return slices.Collect(maps.Keys(e.sources)) }}
	return sites, configs
}

func (e *errorPages) updateConfig(k api.Key, o *lifecycle.Object) {
	for site, source := range e.sources {
		switch {
		case source.Config != k:
		case o == nil || o.Deleted:
			delete(e.pages, site)
		default:
			e.pages[site] = source.Page(o.Fields)
		}
	}
}
