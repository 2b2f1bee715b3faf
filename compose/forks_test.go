package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/project/fork"
)

// fork copies a project. As in a real fork, its sites get another host and a password.
func (h homelab) fork(source, name string) {
	for key, f := range maps.Clone(h.objects) {
		if key.Namespace != source {
			continue
		}

		key.Namespace, f = name, f.Clone()
		if key.Kind == "Site" {
			f["spec.hosts"], f["spec.auth.basic"] = api.List("preview.test"), api.Str(fork.LoginSecret)
		}
		h.objects[key] = f
	}
	h.objects[fork.Key(name)] = fork.Fork{Source: source, Hosts: map[string]string{"a.test": "preview.test"}}.Fields()
}

func TestNoProjectLinksToAFork(t *testing.T) {
	h := homelab{objects: map[api.Key]api.Fields{}}
	h.apply(t, "shop", externalNetwork, "")
	h.fork("shop", "preview")

	h.apply(t, "shop", externalNetwork, "")
	h.apply(t, "blog", externalNetwork, "shop")
	h.apply(t, "preview", externalNetwork, "")
}

func TestTheGuardsOfAForkBindNoOtherProject(t *testing.T) {
	h := homelab{objects: map[api.Key]api.Fields{}}
	if _, err := h.applyLabels(t, "adm", adminRouter+"sso@file"); err != nil {
		t.Fatal(err)
	}
	h.fork("adm", "preview")
	h.remove("adm")

	if _, err := h.applyLabels(t, "wiki", ruleLabel); err != nil {
		t.Errorf("beside the fork of a deleted project: %v", err)
	}
	if _, err := h.applyLabels(t, "preview", adminRouter+"sso@file"); err != nil {
		t.Errorf("in the fork, beside the open site: %v", err)
	}
}

func TestAForkKeepsTheSiteAndThePortsOfItsSource(t *testing.T) {
	h := homelab{objects: map[api.Key]api.Fields{}}
	const file = `services: {
  traefik: {image: traefik, ports: ['80:80'], command: [--providers.docker, '--providers.docker.defaultRule=Host("a.test")']},
  web: {image: a, ports: ['127.0.0.1:81:80'], expose: [80], labels: {traefik.enable: "true"}}}`
	source := h.applyFile(t, "shop", file)
	h.fork("shop", "preview")

	p := h.applyFile(t, "preview", file)
	if p.Objects[siteKey("preview", "a.test")] == nil || !slices.Equal(p.Omitted, source.Omitted) {
		t.Errorf("the fork has %v and leaves out %s, want a site and %q", p.Keys(), strings.Join(p.Omitted, "; "), source.Omitted)
	}
}

func TestTheLabelsOfAForkYieldWhereThoseOfItsSourceDo(t *testing.T) {
	open := api.Fields{"spec.hosts": `["a.test"]`, "spec.to": `"a:80"`}
	guarded, password := plus(open, "spec.auth.basic", `"staff"`), behind("basicauth.users=ada:{SHA}x")

	for _, c := range []struct {
		services, name string
		written        api.Fields
		isLater        bool // than the fork
		want           string
	}{
		{labelled(), "own", open, false, "site/preview/own exists already"},
		{labelled(), "own", guarded, false, "site/preview/own exists already"},
		{password, "own", guarded, false, "site/preview/own exists already"},
		{password, "a-test", guarded, false, "site/preview/a-test exists already"},
		{labelled(), "own", guarded, true, "which the fork lacks; site/preview/a-test is deleted"},
		{labelled(), "a-test", guarded, true, "which the fork lacks; site/preview/a-test is deleted"},
	} {
		h, file := homelab{objects: map[api.Key]api.Fields{}}, "services: {"+c.services+"}"
		if c.isLater {
			h.applyFile(t, "shop", file)
			h.fork("shop", "preview")
			delete(h.objects, siteKey("shop", "a.test"))
		}
		h.objects[api.Key{Kind: "Site", Namespace: "shop", Name: c.name}] = c.written
		h.applyFile(t, "shop", file)
		if !c.isLater {
			h.fork("shop", "preview")
		}

		p := h.applyFile(t, "preview", file)
		expect(t, fmt.Sprint(c), fmt.Sprint(p.Omitted, p.Notes), c.want)
		if f := p.Objects[siteKey("preview", "a.test")]; f != nil {
			t.Errorf("%v: the fork gets the site %v", c, f)
		}
	}
}
