package compose

import (
	"context"
	"strings"
	"testing"
)

func TestAServiceAsAContextBecomesABase(t *testing.T) {
	var builds []Build
	record := func(_ context.Context, b Build) (string, error) {
		builds = append(builds, b)
		return "a@sha256:1", nil
	}
	_, err := read(t, `app: {build: {context: ., additional_contexts: {from: "service:base", other: "docker-image://other"}}},
		base: {profiles: [never], build: {context: ., target: slim, additional_contexts: {lower: "service:root"}}},
		root: {image: acme/root, build: .}`, Options{Build: record, Without: []string{"root"}})
	if err != nil || len(builds) != 1 {
		t.Fatalf("got the builds %v and %v, want that of app", builds, err)
	}

	app := builds[0]
	if got := strings.Join(app.Flags, " "); got != "--build-context=other=docker-image://other" {
		t.Errorf("app has the flags %q", got)
	}
	base := app.Bases["from"]
	flags := strings.Join(base.Flags, " ")
	if base.Image != "localhost/p-base:latest" || flags != "--target=slim" || base.Bases["lower"].Image != "acme/root" {
		t.Errorf("app builds on %+v", app.Bases)
	}
}

func TestBuildsThatNeedEachOtherAreRefused(t *testing.T) {
	on := func(base string) string {
		return `{build: {context: ., additional_contexts: {from: "service:` + base + `"}}}`
	}
	_, err := read(t, "a: "+on("b")+", b: "+on("c")+", c: "+on("b"), Options{Build: build})
	if err == nil || !strings.Contains(err.Error(), "needs its own image") {
		t.Errorf("got %v, want a refusal", err)
	}
}
