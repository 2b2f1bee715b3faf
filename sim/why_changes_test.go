package sim

import (
	"strings"
	"testing"
	"time"
)

const (
	settings   = "{kind: Config, name: c, namespace: shop, spec: {values: {mode: old}}}\n---\n"
	configured = `{kind: Deployment, name: web, namespace: shop, spec: {containers: {app: ` +
		`{image: "localhost/hello:1", env: {MODE: "${config/c:mode}"}}}}}`
)

func TestWhyNamesTheLastEditOfWhatAnObjectUses(t *testing.T) {
	s := newScenario(t, 3, settings+configured)
	lastEdit := func() string {
		a, _ := s.machines[1].explainer().Why(keyOf(t, "deployment/shop/web"))
		return a.LastEdit
	}
	s.runFor(time.Minute)
	if got := lastEdit(); got != "" {
		t.Errorf("nothing was edited, but: %s", got)
	}

	s.apply(s.machines[0], strings.Replace(settings, "old", "new", 1))
	s.runFor(time.Minute)
	says(t, lastEdit(), "changed spec.values.mode of config/shop/c 1m", "peer history config/shop/c --diff")
}

func TestWhyFindsAChangeThatWentToTheDefaultNamespace(t *testing.T) {
	s := newScenario(t, 3, settings+configured)
	s.runFor(time.Minute)
	s.apply(s.machines[0], strings.Replace(settings, "namespace: shop, ", "", 1))
	s.runFor(time.Minute)
	says(t, s.why(s.machines[1], "deployment/shop/web"), "notice TwinInDefault", "apply it with namespace: shop", "peer delete config/c")

	s.apply(s.machines[0], strings.Replace(settings, "old", "new", 1))
	s.runFor(time.Minute)
	says(t, s.why(s.machines[1], "deployment/shop/web"), "!TwinInDefault")
}
