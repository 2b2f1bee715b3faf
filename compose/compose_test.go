package compose

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds"
)

var rewrite = flag.Bool("rewrite", false, "rewrite testdata/shop.txt")

func TestShop(t *testing.T) {
	p, err := Read(t.Context(), Options{Files: []string{"testdata/shop/compose.yaml"}, Without: []string{"proxy"}})
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Join(p.Omitted, "\n") + "\n\n" + strings.Join(p.Notes, "\n") + "\n"
	for _, key := range p.Keys() {
		// Modes and owners depend on who has checked the files out.
		maps.DeleteFunc(p.Objects[key], func(path, _ string) bool { return strings.HasSuffix(path, ".attributes") })
		got += "---\n" + string(kinds.Catalog().Render(key, p.Objects[key]))
	}
	if *rewrite {
		os.WriteFile("testdata/shop.txt", []byte(got), 0o644)
	}
	if want, _ := os.ReadFile("testdata/shop.txt"); got != string(want) {
		t.Errorf("this differs from testdata/shop.txt:\n%s", got)
	}
}

func read(t *testing.T, services string, o Options) (*Project, error) {
	dir := t.TempDir()
	for name, content := range map[string]string{"compose.yaml": "services: {" + services + "}", "large": "", "tls.key": "PRIVATE KEY-----", ".env.live": "A=b\nAPP_KEY=a-very-long-key",
		"one.yaml": `services: {one: {image: a, environment: {A: "${DB_PASSWORD}"}}}`, "one.env": "DB_PASSWORD=a-very-long-password",
		"linked.env": "V=postgres://shop:${WORD}@db/shop",
		"other.env":  "OTHER=1", "host.env": "BASE=https://${HOST}/",
		"own.env": "HOST=new\nV=https://${HOST}/", "default.env": "V=https://${HOST:-default}/",
		"blank.env": "HOST=\nV=https://${HOST}/", "if.env": "V=${HOST:+https://${HOST}/}",
		"password.env": "V=postgres://shop:${WORD_PASSWORD}@db/shop",
		"other.yaml":   `services: {other: {image: a, environment: {A: "${OTHER}"}}}`,
		"two.yaml":     `services: {two: {image: a, environment: {A: "${DB_PASSWORD}"}}}`} {
		os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644)
	}
	os.Truncate(filepath.Join(dir, "large"), 33<<20)
	os.Mkdir(filepath.Join(dir, "html"), 0o755)
	os.Symlink("/etc/passwd", filepath.Join(dir, "html/link"))
	o.Files, o.Name = []string{filepath.Join(dir, "compose.yaml")}, "p"
	return Read(t.Context(), o)
}

func build(context.Context, Build) (string, error) { return "a@sha256:1", nil }

func TestPrivateValuesAreSecretsOrGetANote(t *testing.T) {
	p, err := read(t, `a: {image: a, configs: [tls, c], env_file: .env.live, volumes: ["./.env.live:/e", "./html/link:/l:ro"],
  environment: {URL: "http://x/${API_TOKEN}"}, labels: {db: "${DB_PASSWORD}"}}}
configs: {tls: {file: ./tls.key}, c: {environment: DB_PASSWORD}`, Options{Environment: []string{"API_TOKEN=a-very-long-token", "DB_PASSWORD=a-very-long-password"}})
	if err != nil {
		t.Fatal(err)
	}
	for key, f := range p.Objects {
		for _, value := range []string{"PRIVATE", "A=b", "long-token", "long-key"} {
			if key.Kind != "Secret" && strings.Contains(fmt.Sprint(f), value) {
				t.Errorf("%s contains %s", key, value)
			}
		}
	}
	for _, want := range []string{"leads to /etc/passwd", "gets no label db", "add :ro"} {
		if !strings.Contains(strings.Join(p.Notes, "\n"), want) {
			t.Errorf("the notes are %q, want %q", p.Notes, want)
		}
	}
}

func TestRefusals(t *testing.T) {
	for services, want := range map[string]string{
		`a: {image: a, volumes: ["/run/docker.sock:/s"]}`:                `--without a`,
		`a: {image: a, volumes: ["./large:/b"]}`:                         `more than 32Mi`,
		`a: {image: a, volumes: ["./x/y:/a", "./x-y:/b"]}`:               `would both become volume/p/x-y`,
		`a: {image: a, volumes: ['C:\data:/data']}`:                      `a path of Windows`,
		`a: {build: "--volume=/://host"}`:                                `neither a directory nor a URL`,
		`a: {image: a, labels: {caddy: "${PASSWORD}"}}`:                  `services.a.labels.caddy: PASSWORD is not set`,
		`a: {image: "${IMAGE:?choose one}"}`:                             `choose one`,
		`a: {image: "a:${TAG}"}`:                                         `TAG is not set`,
		`a: {image: a, prots: []}`:                                       `services.a.prots is not a setting`,
		`a: {image: a, cap_add: [FLY]}`:                                  `services.a, as deployment/p/a`,
		`a: {image: a, ports: ["80:1"]}, b: {image: a, ports: ["80:1"]}`: `80 leads to port 1 of a`,
	} {
		if _, err := read(t, services, Options{Build: build}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", services, err, want)
		}
	}
}

func TestMissingVariableIsAskedForOnce(t *testing.T) {
	asked := ""
	p, err := read(t, `a: {image: "${A}:${A}${B:-1}", profiles: [x]}`, Options{Profiles: []string{"x"}, Ask: func(name string) (string, error) {
		asked += name
		return "v", nil
	}})
	if err != nil || asked != "A" || p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}].String(app+"image") != "v:v1" {
		t.Errorf("asked for %q and got %v, %v", asked, p, err)
	}
}

type cluster map[api.Key]api.Fields

func (c cluster) Get(_ context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	if f := c[api.Key{Kind: r.GetKind(), Namespace: r.GetNamespace(), Name: r.GetName()}]; f != nil {
		return &apiv1.GetResponse{Objects: []*apiv1.Object{{Fields: f}}}, nil
	}
	return nil, nil
}

// plan returns a project as it would be applied, and the objects to prune.
func (c cluster) plan(t *testing.T, services string, o Options) (p *Project, gone []api.Key) {
	t.Helper()
	p, err := read(t, services, o)
	if err == nil {
		gone, err = p.Track(t.Context(), c, true)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p, gone
}

func TestServicesThatAreLeftOutStay(t *testing.T) {
	const services = `a: {image: a, container_name: alias}, b: {image: b, profiles: [x], depends_on: [a]}`
	first, _ := cluster{}.plan(t, services+", c: {image: c}", Options{Profiles: []string{"x"}})
	c := cluster(first.Objects)
	p, gone := c.plan(t, services, Options{Without: []string{"a"}})
	if fmt.Sprint(gone) != "[deployment/p/c service/p/c]" {
		t.Errorf("pruned %v", gone)
	}
	if gone, err := p.Applied(t.Context(), c); fmt.Sprint(gone) != "[deployment/p/b deployment/p/c service/p/b service/p/c]" {
		t.Errorf("deleted %v, %v", gone, err)
	}
}

func TestApplyKeepsTheDeployedImage(t *testing.T) {
	const services = `a: {image: a, build: .}, b: {image: a}`
	first, _ := cluster{}.plan(t, services, Options{Build: build})
	if p, _ := cluster(first.Objects).plan(t, services, Options{}); fmt.Sprint(p.Objects) != fmt.Sprint(first.Objects) {
		t.Errorf("got %v, want %v", p.Objects, first.Objects)
	}
}

func TestAnApplyThatKeepsAnImageIsRefusedAfterAnotherDeploy(t *testing.T) {
	c := cluster{deploymentA: {"spec.containers.app.image": api.Str("localhost/p-a:latest@sha256:" + strings.Repeat("0", 64))}}
	if p, _ := c.plan(t, "a: {build: ., image: 'localhost/p-a:latest'}", Options{}); p.Seen[deploymentA] == "" {
		t.Errorf("the apply builds on %v, want the deployment too", p.Seen)
	}
}

func TestSpecsBesideTheFilesGetTheDigestsOfTheBuilds(t *testing.T) {
	const services = `a: {image: a, build: .}, b: {image: b}`
	first, _ := cluster{}.plan(t, services, Options{Build: build})

	for name, o := range map[string]Options{"deploy": {Build: build}, "apply": {}, "--without": {Build: build, Without: []string{"a"}}} {
		key, other := api.Key{Kind: "Job", Namespace: "p", Name: "nightly"}, "spec.containers.other.image"
		job := api.Fields{app + "image": `"a:latest"`, other: `"a:2"`}
		o.Beside = []api.Spec{{Key: key, Fields: job}}
		c := cluster(maps.Clone(first.Objects))
		if len(o.Without) > 0 {
			c[key] = api.Fields{app + "image": `"a@sha256:1"`}
		}

		c.plan(t, services, o)
		if job.String(app+"image") != "a@sha256:1" || job.String(other) != "a:2" {
			t.Errorf("%s: the job is %v; want the digest of the build in app only", name, job)
		}
	}
}

func TestVolumeKeepsItsBackups(t *testing.T) {
	key := api.Key{Kind: "Volume", Namespace: "p", Name: "data"}
	c := cluster{key: {"spec.backup.to": `"/srv"`}}
	if p, _ := c.plan(t, `a: {image: a, volumes: ["./data:/data"]}`, Options{}); !p.Objects[key].Has("spec.backup.to") {
		t.Errorf("the volume would become %v", p.Objects[key])
	}
}

func TestVolumeGetsItsName(t *testing.T) {
	p, _ := cluster{}.plan(t, "a: {image: a, volumes: [db:/a, log:/b]}}\nvolumes: {db: {name: old_data}, log: {}", Options{})
	if keys := fmt.Sprint(p.Keys()); !strings.Contains(keys, "volume/p/log volume/p/old-data") {
		t.Error(keys)
	}
}

func TestIncludedFilesShareNoPassword(t *testing.T) {
	const one, two = "{path: one.yaml, env_file: one.env}", "two.yaml"
	for _, include := range []string{one + ", " + two, two + ", " + one} {
		p, _ := cluster{}.plan(t, "}\ninclude: ["+include+"]\nvolumes: {", Options{})
		env := func(name string) string {
			return p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: name}].String(app + "env.A")
		}
		if env("one") == env("two") || !reference.MatchString(env("one")) {
			t.Errorf("the services get %q and %q", env("one"), env("two"))
		}
	}
}
