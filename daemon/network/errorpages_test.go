package network

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

func TestAnErrorPageFollowsItsSiteAndItsConfig(t *testing.T) {
	site, config := api.Key{Kind: "Site", Namespace: "shop", Name: "a"}, api.Key{Kind: "Config", Namespace: "shop", Name: "pages"}
	naming := func(name, file string) api.Fields {
		return api.Fields{"spec.errorPage.config": api.Str(name), "spec.errorPage.file": api.Str(file)}
	}
	files := func(one, two string) api.Fields {
		return api.Fields{"spec.files.one": api.Str(one), "spec.files.two": api.Str(two)}
	}

	var pages errorPages
	sites, configs := pages.subscribe()
	objects := map[api.Key]*lifecycle.Object{}
	for _, step := range []struct {
		name   string
		key    api.Key
		fields api.Fields // nil removes the object
		want   string
	}{
		{"the config comes first", config, files("1", "2"), ""},
		{"the site names it", site, naming("pages", "one"), "1"},
		{"the site names another file", site, naming("pages", "two"), "2"},
		{"the config changes", config, files("1", "3"), "3"},
		{"the site names a missing config", site, naming("other", "two"), ""},
		{"the site names no file of two", site, naming("pages", ""), ""},
		{"the config keeps only one", config, api.Fields{"spec.values.one": api.Str("4")}, "4"},
		{"the config is gone", config, nil, ""},
		{"the config is back", config, api.Fields{"spec.files.one": api.Str("5")}, "5"},
		{"the site is gone", site, nil, ""},
	} {
		objects[step.key] = &lifecycle.Object{Key: step.key, Fields: step.fields}
		if step.fields == nil {
			delete(objects, step.key)
		}
		changed := func(kind string, since uint64, visit func(api.Key, *lifecycle.Object)) (uint64, bool) {
			for _, key := range []api.Key{site, config} {
				if key.Kind == kind && ((since == 0 && objects[key] != nil) || (since > 0 && key == step.key)) {
					visit(key, objects[key])
				}
			}
			return 1, since == 0
		}
		sites.read(changed)
		configs.read(changed)

		got := ""
		if page := pages.pages[site]; page != nil {
			got = page.Content
		}
		if got != step.want {
			t.Errorf("%s: the page is %q, want %q", step.name, got, step.want)
		}
	}
}
