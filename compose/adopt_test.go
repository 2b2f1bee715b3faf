package compose

import (
	"context"
	"maps"
	"testing"

	"starling.dev/starling/api"
)

func adopting(a *Adoption) Options {
	return Options{Adoption: func(context.Context, string, string) (*Adoption, error) { return a, nil }}
}

var adoptedKey = api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}

func TestAdoptedDataIsMountedFromVolumes(t *testing.T) {
	const services = `a: {image: a, volumes: ["./html:/html", "./html/link:/part:ro", "./large:/large:ro", "./one.yaml:/one:ro", "/srv:/srv"]}`
	a := &Adoption{Machine: "m2", Volumes: map[string][]string{"a": {"/state", "/srv"}}}
	p, _ := cluster{}.plan(t, services, adopting(a))
	if want := (map[string]string{"html": "", "large": "large"}); !maps.Equal(a.Paths, want) {
		t.Errorf("the adopted paths are %v", a.Paths)
	}

	for path, want := range map[string]string{
		app + "mounts.html.volume": "html", app + "mounts.html.secret": "", app + "mounts.one.secret": "compose-one-yaml",
		app + "mounts.part.volume": "html", app + "mounts.part.subpath": "link", app + "mounts.large.subpath": "large",
		"spec.volumes.state.type": "directory", "spec.volumes.srv.type": "", `spec.require."node.hostname"`: "m2",
	} {
		if got := p.Objects[adoptedKey].String(path); got != want {
			t.Errorf("%s is %q, want %q", path, got, want)
		}
	}
}

func TestAnOutdatedDirectoryDoesNotReturnWithRO(t *testing.T) {
	p, _ := cluster{}.plan(t, `a: {image: a, volumes: ["./html:/html:ro"]}`, adopting(&Adoption{Paths: map[string]string{"html": ""}}))
	if mount := p.Objects[adoptedKey].Sub(app + "mounts.html"); !mount.Has("volume") || mount.Has("config") {
		t.Errorf("the mount is %v", mount)
	}
}

func TestAnAdoptedImageStaysUntilTheFilesAskForAnother(t *testing.T) {
	const imported = "localhost/a:1@sha256:1"
	a := &Adoption{Images: map[string]AdoptedImage{"a": {Written: "localhost/a:1", Imported: imported}}}
	for _, tt := range []struct{ settings, deployed, want string }{
		{`image: "localhost/a:1"`, imported, imported},
		{`image: "localhost/a:2"`, imported, "localhost/a:2"},
		{`image: "localhost/a:1", pull_policy: always`, imported, "localhost/a:1"},
		{`image: "localhost/a:1", build: .`, "localhost/a:1@sha256:2", "localhost/a:1@sha256:2"},
	} {
		p, _ := cluster{adoptedKey: {app + "image": api.Str(tt.deployed)}}.plan(t, "a: {"+tt.settings+"}", adopting(a))
		if got := p.Objects[adoptedKey].String(app + "image"); got != tt.want {
			t.Errorf("with %s, the image is %s, want %s", tt.settings, got, tt.want)
		}
	}
}
