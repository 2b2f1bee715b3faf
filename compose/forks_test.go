package compose

import (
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
	h.objects[fork.Key(name)] = fork.Fork{Source: source}.Fields()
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
