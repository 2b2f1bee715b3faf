package compose

import (
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/site"
)

// plus returns a copy of some fields with a further one.
func plus(f api.Fields, path, value string) api.Fields {
	f = f.Clone()
	f[path] = value
	return f
}

func TestLabelsBesideAnotherSite(t *testing.T) {
	const served, leftOut = "served", "left out"
	own, foreign := api.Key{Kind: "Site", Namespace: "p", Name: "own"}, api.Key{Kind: "Site", Namespace: "q", Name: "all"}
	named := api.Fields{"spec.hosts": `["a.test"]`, "spec.to": `"a:80"`}
	wildcard := func(to string) api.Fields { return api.Fields{"spec.hosts": `["*.test"]`, "spec.to": api.Str(to)} }
	withRanges := func(f api.Fields) api.Fields { return plus(f, "spec.allow", `["192.0.2.0/24"]`) }
	closed := api.Fields{"spec.routes.r.path": `"/"`, "spec.routes.r.to": `"a:p80"`, "spec.routes.r.allow": api.List(denyAll)}

	for name, c := range map[string]struct {
		cluster       byKind
		beside        []api.Spec
		open, guarded string // the outcomes for labels without and with a guard: a constant, or a part of the error
	}{
		"for the host":            {byKind{own: named}, nil, leftOut, "serves without that guard"},
		"for the host, beside":    {nil, []api.Spec{{Key: own, Fields: named}}, leftOut, "serves without that guard"},
		"for the host, guarded":   {byKind{own: withRanges(named)}, nil, leftOut, leftOut},
		"in place of the labels":  {withSite(named), nil, leftOut, "serves without that guard"},
		"for a wildcard":          {byKind{own: wildcard("a:80")}, nil, leftOut, served},
		"for a guarded wildcard":  {byKind{own: withRanges(wildcard("a:80"))}, nil, leftOut, leftOut},
		"for any host":            {byKind{own: {"spec.to": `"a:80"`}}, nil, leftOut, served},
		"to another service":      {byKind{own: wildcard("b:80")}, nil, served, served},
		"from the labels":         {withSite(api.Fields{"spec.to": `"a:p80"`, "spec.noTimeout": "true"}), nil, served, served},
		"closed by the labels":    {withSite(closed), nil, served, served},
		"of another project":      {byKind{foreign: named}, nil, "belongs to one project", "belongs to one project"},
		"with a foreign wildcard": {byKind{foreign: withRanges(wildcard("a:80"))}, nil, served, served},

		"with a guarded route, in place of the labels": {
			withSite(api.Fields{"spec.routes.r.path": `"/"`, "spec.routes.r.to": `"a:80"`, "spec.routes.r.allow": `["192.0.2.0/24"]`}),
			nil, leftOut, leftOut,
		},
		"with a guard of another kind": {byKind{own: plus(named, "spec.auth.basic", `"users"`)}, nil, leftOut, "without that guard"},
		"with an open route below its guard": {
			withSite(api.Fields{
				"spec.routes.r.path": `"/"`, "spec.routes.r.to": `"a:80"`, "spec.routes.r.allow": `["192.0.2.0/24"]`,
				"spec.routes.s.path": `"/api"`, "spec.routes.s.to": `"a:80"`,
			}),
			nil, leftOut, "guards a.test/api",
		},
		"from labels with other ranges, and not in the inventory": {
			byKind{siteKey("p", "a.test"): plus(plus(closed, "spec.routes.r.allow", `["192.0.2.0/24"]`), "spec.routes.r.noTimeout", "true")},
			nil, leftOut, "without that guard",
		},
	} {
		for services, want := range map[string]string{labelled(): c.open, behind("ipallowlist.sourcerange=10.0.0.0/8"): c.guarded} {
			p, err := read(t, services, Options{Beside: c.beside})
			if err != nil {
				t.Fatal(err)
			}

			got := served
			gone, err := p.Track(t.Context(), c.cluster, true)
			switch {
			case err != nil:
				got = err.Error()
			case p.Objects[siteKey("p", "a.test")] == nil:
				got = leftOut
				leavesOut(t, p, "exists already")
			}
			if !strings.Contains(got, want) || len(gone) > 0 {
				t.Errorf("%s beside a site %s: got %q, and %v deleted; want %q", services, name, got, gone, want)
			}
		}
	}
}

func TestAMistakeInAHostDeletesNoSite(t *testing.T) {
	deployed := withSite(api.Fields{"spec.hosts": `["a.test"]`, "spec.to": `"a:p80"`, "spec.noTimeout": "true"})
	for labels, want := range map[string]string{
		`'traefik.http.routers.a.rule=Host("${UNSET}.test")'`:                     "not the name of a host",
		`'traefik.http.routers.a.rule=Host("https://a.test")'`:                    "not the name of a host",
		`'traefik.http.routers.a.rule=Host("${UNSET}")'`:                          "empty or ends with a dot",
		`'traefik.http.routers.a.rule=Host("a.${UNSET}")'`:                        "empty or ends with a dot",
		`'traefik.http.routers.a.rule=${UNSET}'`:                                  "empty or ends with a dot",
		`'caddy=${UNSET}, http://b.test', 'caddy.reverse_proxy={{upstreams 80}}'`: "empty or ends with a dot",
		`'caddy=${UNSET} http://b.test', 'caddy.reverse_proxy={{upstreams 80}}'`:  "empty or ends with a dot",
		`'caddy=${UNSET}', 'caddy.reverse_proxy={{upstreams 80}}'`:                "empty or ends with a dot",
		`'caddy=http://a.${UNSET}', 'caddy.reverse_proxy={{upstreams 80}}'`:       "empty or ends with a dot",
	} {
		p, err := read(t, "a: {image: a, expose: [80], labels: ["+labels+"]}", Options{})
		if err == nil {
			_, err = p.Track(t.Context(), deployed, true)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", labels, err, want)
		}
	}
}

func TestAnEmptyHostOpensNoGuardedPath(t *testing.T) {
	deployed := withSite(api.Fields{
		"spec.to": `"a:p80"`, "spec.noTimeout": "true",
		"spec.routes.r.path": `"/admin"`, "spec.routes.r.to": `"a:p80"`, "spec.routes.r.allow": `["10.0.0.0/8"]`,
	})
	p := converts(t, labelled(`routers.g.rule=Host("${UNSET}") && PathPrefix("/admin")`), nil)
	if _, err := p.Track(t.Context(), deployed, false); err == nil || !strings.Contains(err.Error(), "would lose its route for /admin") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestAnEmptyHostOfAnotherServiceKeepsNoSite(t *testing.T) {
	p := converts(t, `a: {image: a}, b: {image: a, expose: [80], labels: ['traefik.http.routers.b.rule=Host("${UNSET}")']}`, nil)
	gone, err := p.Track(t.Context(), withSite(api.Fields{"spec.to": `"a:p80"`, "spec.noTimeout": "true"}), true)
	if err != nil || len(gone) != 1 {
		t.Errorf("got %v, and %v deleted; want the site deleted", err, gone)
	}
}

func TestASiteOfTheSameNameInTheSameApplyKeepsTheGuardsOfLabels(t *testing.T) {
	open := api.Spec{Key: siteKey("p", "a.test"), Fields: api.Fields{"spec.hosts": `["a.test"]`, "spec.to": `"a:80"`}}
	for services, refused := range map[string]bool{labelled(): false, behind("ipallowlist.sourcerange=10.0.0.0/8"): true} {
		p, err := read(t, services, Options{Beside: []api.Spec{open}})
		if err == nil {
			_, err = p.Track(t.Context(), byKind{}, false)
		}
		if (err != nil) != refused {
			t.Errorf("%s: got %v, want a refusal: %t", services, err, refused)
		}
	}
}

func TestASiteInTheSameApplyDisplacesTheLiveSiteOfLabels(t *testing.T) {
	own := api.Spec{Key: siteKey("p", "own"), Fields: api.Fields{"spec.hosts": `["a.test"]`, "spec.to": `"a:80"`}}
	for services, refused := range map[string]bool{labelled(): false, behind("ipallowlist.sourcerange=10.0.0.0/8"): true} {
		first, _ := cluster{}.plan(t, services, Options{})
		p, err := read(t, services, Options{Beside: []api.Spec{own}})
		if err != nil {
			t.Fatal(err)
		}

		gone, err := p.Track(t.Context(), homelab{objects: first.Objects}, false)
		isDisplaced := p.Objects[siteInP] == nil && slices.Equal(gone, []api.Key{siteInP})
		if (err != nil) != refused || isDisplaced == refused {
			t.Errorf("%s: got %v, and %v deleted; want a refusal: %t", services, err, gone, refused)
		}
	}
}

func TestTheSiteOfAnInternationalHostReplacesItsFormerName(t *testing.T) {
	labels := strings.ReplaceAll(caddyRoute, "a.test", "bücher.test")
	now, former := siteKey("wiki", "bücher.test"), api.Key{Kind: "Site", Namespace: "wiki", Name: "b-cher-test"}
	h := homelab{objects: map[api.Key]api.Fields{}}
	if _, err := h.applyLabels(t, "wiki", labels); err != nil {
		t.Fatal(err)
	}
	open := h.objects[now]
	delete(h.objects, now)
	h.objects[config.Key("wiki", inventory)] = api.Fields{inventoryField: api.Str(lineOf(former))}

	h.objects[former] = open.Clone()
	h.objects[former][site.FieldMaintenance] = "true"
	if _, err := h.applyLabels(t, "wiki", labels); err == nil || !strings.Contains(err.Error(), "would end its maintenance") {
		t.Fatalf("in maintenance: got %v, want a refusal", err)
	}

	h.objects[former] = open
	p, err := h.applyLabels(t, "wiki", labels)
	if err != nil || p.Objects[now] == nil || !strings.Contains(strings.Join(p.Notes, " "), former.String()+" is deleted") {
		t.Errorf("got %v; left out %q, with the notes %q", err, p.Omitted, p.Notes)
	}
}

func TestASiteTakesNoNameFromTheHostOfAServiceThatIsNotSelected(t *testing.T) {
	for first, second := range map[string]string{
		`x-site: a-b.test`:   `x-site: a.b.test`,
		`x-site: "*.b.test"`: `x-site: any.b.test`,
		`labels: {caddy: "http://a.b.test", caddy.reverse_proxy: "{{upstreams 80}}"}`: `x-site: a-b.test`,
	} {
		services := "a: {image: a, expose: [80], profiles: [x], " + first + "}, b: {image: b, expose: [80], profiles: [y], " + second + "}"
		deployed, _ := cluster{}.plan(t, services, Options{Profiles: []string{"x"}})
		apply := func(services string) error {
			p, err := read(t, services, Options{Profiles: []string{"y"}})
			if err != nil {
				t.Fatal(err)
			}
			_, err = p.Track(t.Context(), homelab{objects: deployed.Objects}, false)
			return err
		}

		if err := apply(services); err == nil || !strings.Contains(err.Error(), "would replace site/p/") {
			t.Errorf("%s after %s: got %v, want a refusal", second, first, err)
		}
		if err := apply("a: {image: a, expose: [80], " + second + "}"); err != nil {
			t.Errorf("a service changes its own host to %s: %v", second, err)
		}
	}
}
