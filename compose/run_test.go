package compose

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/secret"
)

// runShop is a project in a directory and a cluster.
type runShop struct {
	cluster
	t   *testing.T
	dir string
	// built lists the images that were built.
	built []string
	// createdByRuns lists the objects that runs have written.
	createdByRuns []api.Key
}

func newRunShop(t *testing.T, files ...string) *runShop {
	s := &runShop{cluster: cluster{}, t: t, dir: t.TempDir()}
	s.write(files...)
	return s
}

// write takes pairs of names and contents.
func (s *runShop) write(files ...string) {
	for pair := range slices.Chunk(files, 2) {
		path := filepath.Join(s.dir, pair[0])
		s.must(os.MkdirAll(filepath.Dir(path), 0o755))
		s.must(os.WriteFile(path, []byte(pair[1]), 0o644))
	}
}

func (s *runShop) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// Get also lists the namespace.
func (s *runShop) Get(ctx context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	if r.GetKind() != "" {
		return s.cluster.Get(ctx, r)
	}
	all := &apiv1.GetResponse{}
	for key, f := range s.cluster {
		all.Objects = append(all.Objects, &apiv1.Object{Key: client.KeyTo(key), Fields: f, Status: api.Fields{"status.ready": "1"}})
	}
	return all, nil
}

func (s *runShop) History(_ context.Context, r *apiv1.HistoryRequest) (*apiv1.HistoryResponse, error) {
	entry := &apiv1.HistoryEntry{CreatedForOneOff: slices.Contains(s.createdByRuns, client.KeyOf(r.GetKey()))}
	return &apiv1.HistoryResponse{Entries: []*apiv1.HistoryEntry{entry}}, nil
}

func (s *runShop) options() Options {
	build := func(_ context.Context, b Build) (string, error) {
		s.built = append(s.built, b.Image)
		return fmt.Sprint(b.Image, "@sha256:", len(s.built)), nil
	}
	return Options{Files: []string{filepath.Join(s.dir, "compose.yaml")}, Name: "p", Cluster: s, Build: build}
}

// put stores an object. A secret keeps its other values, and generates the missing ones.
func (s *runShop) put(key api.Key, f api.Fields) {
	if !secret.Is(key) {
		s.cluster[key] = f
		return
	}
	values := s.cluster[key].Clone()
	for _, name := range f.Keys(secret.Generate) {
		if at := api.Child(secret.Values, name); !values.Has(at) {
			values[at] = api.Str("generated")
		}
	}
	maps.Copy(values, f)
	s.cluster[key] = values
}

// deploy applies the files, and returns the existing objects that this has changed.
func (s *runShop) deploy() (changed []string) {
	s.t.Helper()
	p, err := Read(s.t.Context(), s.options())
	s.must(err)
	_, err = p.Track(s.t.Context(), s, false)
	s.must(err)

	for _, key := range p.Keys() {
		if old := s.cluster[key]; old != nil && !secret.Is(key) && !maps.Equal(old, p.Objects[key]) {
			changed = append(changed, key.String())
		}
		s.put(key, p.Objects[key])
	}
	return changed
}

// run plans a command, and makes the edits that precede it.
func (s *runShop) run(wanted RunOptions) *Run {
	s.t.Helper()
	run, err := ReadRun(s.t.Context(), s.options(), wanted)
	s.must(err)
	s.must(run.Build(s.t.Context(), s.options().Build))
	for _, e := range run.Edits {
		if e.GetKind() != apiv1.EditKind_EDIT_KIND_SWITCH {
			s.put(client.KeyOf(e.GetKey()), e.GetFields())
			s.createdByRuns = append(s.createdByRuns, client.KeyOf(e.GetKey()))
		}
	}
	return run
}

func (s *runShop) refuses(service, want string) {
	s.t.Helper()
	_, err := ReadRun(s.t.Context(), s.options(), RunOptions{Service: service})
	if err == nil || !strings.Contains(err.Error(), want) {
		s.t.Errorf("run %s: got %v, want a refusal with %q", service, err, want)
	}
}

func (s *runShop) wantEdits(edits []*apiv1.Edit, want string) {
	s.t.Helper()
	var keys []string
	for _, e := range edits {
		key, _, _ := strings.Cut(client.KeyOf(e.GetKey()).String(), "-run-")
		keys = append(keys, strings.Replace(key, "/p/", "/", 1))
	}
	if got := strings.Join(unique(keys), " "); got != want {
		s.t.Errorf("the edits are for %q, want %q", got, want)
	}
}

// secretFor returns a secret as the command's pod finds it.
func (s *runShop) secretFor(run *Run, name string) api.Fields {
	for _, e := range run.Objects {
		if e.GetKey().GetName() == name {
			return e.GetFields()
		}
	}
	return s.cluster[secret.Key("p", name)]
}

// resolved returns a field of the command's container, with values in place of its references.
func (s *runShop) resolved(run *Run, field string) string {
	return anyReference().ReplaceAllStringFunc(run.Spec[app+field], func(ref string) string {
		name, value, _ := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(ref, "${secret/"), "}"), ":")
		return s.secretFor(run, name).String(api.Child(secret.Values, value))
	})
}

// file returns the content of a file that the command mounts.
func (s *runShop) file(run *Run, mount string) string {
	at := app + "mounts." + mount
	return s.secretFor(run, run.Spec.String(at+".secret")).String(api.Child(secret.Values, run.Spec.String(at+".file")))
}

const runFile = `
services:
  db:
    image: db
    environment: {POSTGRES_PASSWORD: "${DB_PASSWORD}", LEVEL: "${LEVEL}"}
    volumes: ["data:/data", "./db.conf:/db.conf:ro"]
    networks: [back]
  web:
    build: .
    entrypoint: [manage, "--level=${LEVEL}"]
    environment: {URL: "pg://u:${DB_PASSWORD}@db/${LEVEL}", KEY: "${KEY_SECRET}"}
    secrets: [token]
    volumes: ["uploads:/uploads", "./web.conf:/web.conf:ro", /scratch]
    labels: {caddy: "http://shop.example.org", caddy.reverse_proxy: "{{upstreams 80}}"}
    depends_on: {db: {condition: service_healthy}}
    networks: [back, front]
  worker: {build: ./worker, networks: [front]}
volumes: {data: {}, uploads: {}}
networks: {back: {}, front: {}}
secrets: {token: {environment: API_TOKEN}}
`

func newRunFiles(t *testing.T) *runShop {
	return newRunShop(t, "compose.yaml", runFile, "db.conf", "one", "web.conf", "one",
		".env", "DB_PASSWORD=the-first-password\nLEVEL=one\nAPI_TOKEN=the-first-token")
}

func TestARunBeforeTheFirstDeployStartsOnlyItsDependencies(t *testing.T) {
	s := newRunFiles(t)
	run := s.run(RunOptions{Service: "web"})

	s.wantEdits(run.Edits, "allow/network-back deployment/db secret/compose-db-conf secret/variables service/db volume/data")
	s.wantEdits(run.Objects, "secret/web volume/uploads")
	if got := fmt.Sprint(run.Required, run.Wanted, s.built); got != "[deployment/p/db] [] [localhost/p-web:latest]" {
		t.Errorf("it awaits and builds %s, want to await db and to build web", got)
	}
	if got := s.resolved(run, "env.URL") + s.resolved(run, "env.KEY"); got != `"pg://u:the-first-password@db/one""generated"` {
		t.Errorf("the command gets %s", got)
	}
	if run.Spec.Has(app + "mounts.scratch.path") {
		t.Error("the command mounts the anonymous volume of a service that does not exist")
	}

	if changed := s.deploy(); len(changed) > 0 {
		t.Errorf("the first deploy changes %v, want the dependencies to stay as they are", changed)
	}
}

func TestARunBeforeTheNextDeployGetsTheFilesAndChangesNothing(t *testing.T) {
	s := newRunFiles(t)
	s.deploy()
	s.write("db.conf", "two", "web.conf", "two", ".env", "DB_PASSWORD=the-second-password\nLEVEL=two\nAPI_TOKEN=the-second-token")
	run := s.run(RunOptions{Service: "web"})

	s.wantEdits(run.Edits, "")
	s.wantEdits(run.Objects, "secret/web")
	got := fmt.Sprintln(s.resolved(run, "image"), s.resolved(run, "command"), s.resolved(run, "env.URL"), s.resolved(run, "env.KEY"),
		s.file(run, "web-conf"), s.file(run, "run-secrets-token"), run.Required)
	const want = `"localhost/p-web:latest@sha256:3" ["manage","--level=two"] "pg://u:the-second-password@db/two" "generated" ` +
		"two the-second-token []\n"
	if got != want {
		t.Errorf("the command gets\n%swant\n%s", got, want)
	}
	if spec := fmt.Sprint(run.Spec); strings.Contains(spec, "the-second") {
		t.Errorf("the spec shows a credential: %s", spec)
	}
}

func TestARunSelectsAServiceInAProfileAndNoOther(t *testing.T) {
	s := newRunShop(t, "compose.yaml", `
services:
  web: {image: shop, build: ., volumes: ["./uploads:/uploads"]}
  cache: {image: cache, profiles: [other]}
  backup: {image: shop, profiles: [tools], volumes: ["./uploads:/uploads:ro"], depends_on: [cache]}
  broken: {image: shop, build: ., profiles: [tools], env_file: absent.env}
`)
	s.deploy()
	run := s.run(RunOptions{Service: "backup"})

	s.wantEdits(run.Edits, "deployment/cache service/cache")
	got := fmt.Sprint(run.Spec.String(app+"image"), " ", run.Spec.String(app+"mounts.uploads.volume"), " ", run.Required, run.Wanted)
	if got != "shop@sha256:2 uploads [] [deployment/p/cache]" {
		t.Errorf("got %s, want a new build, the volume that web writes to, and a dependency that only has to run", got)
	}
	s.refuses("bakup", `no service "bakup"`)
}

func TestARunStartsAStoppedDependencyAsItIsDeployed(t *testing.T) {
	s := newRunFiles(t)
	s.deploy()
	s.cluster[api.Key{Kind: "Deployment", Namespace: "p", Name: "db"}]["lifecycle.target"] = api.Str(api.TargetStopped)
	s.write("db.conf", "two")

	s.wantEdits(s.run(RunOptions{Service: "web", NoDeps: true}).Edits, "")
	run := s.run(RunOptions{Service: "web"})
	s.wantEdits(run.Edits, "deployment/db")
	if e := run.Edits[0]; e.GetSwitchTo().GetTarget() != api.TargetReady || len(e.GetFields()) > 0 || len(run.Required) != 1 {
		t.Errorf("got %v, awaiting %v; want an awaited switch", e, run.Required)
	}
}

func TestARunRefusesADependencyThatWouldDisturbWhatIsDeployed(t *testing.T) {
	const web = `web: {image: web, depends_on: [new]}`
	for _, c := range []struct{ before, after, changed, want string }{
		{`old: {image: a, environment: {P: "${DB_PASSWORD}"}}`, `new: {image: a, environment: {P: "${DB_PASSWORD}"}}`, ".env", "DB_PASSWORD"},
		{`old: {image: a, volumes: ["./a.conf:/a:ro"]}`, `new: {image: a, volumes: ["./a.conf:/a:ro"]}`, "a.conf", "other files"},
		{`old: {image: a, volumes: ["data:/data"]}`, `new: {image: a, volumes: ["data:/data"]}`, "other", "beside deployment/p/old"},
		{`new: {image: a, restart: "no"}`, `new: {image: a}`, "other", "beside job/p/new"},
	} {
		file := func(services string) string { return "{volumes: {data: {}}, services: {" + services + "}}" }
		s := newRunShop(t, "compose.yaml", file(c.before), ".env", "DB_PASSWORD=the-first-password", "a.conf", "one")
		s.deploy()
		s.write("compose.yaml", file(c.after+", "+web), c.changed, "DB_PASSWORD=the-second-password")
		s.refuses("web", c.want)
		s.wantEdits(s.run(RunOptions{Service: "web", NoDeps: true}).Edits, "")
	}
}

func TestARunCopiesNoNewFilesUnderARunningService(t *testing.T) {
	s := newRunShop(t, "src/index.php", "one", "sql/1.sql", "one", "compose.yaml", `
services:
  web: {image: web, volumes: ["./src:/src"]}
  migrate: {image: web, restart: "no", volumes: ["./sql:/sql"]}
`)
	s.deploy()
	s.wantEdits(s.run(RunOptions{Service: "web"}).Objects, "")

	s.write("src/index.php", "two", "sql/2.sql", "two")
	s.refuses("web", "deployment/p/web would get them too")
	s.wantEdits(s.run(RunOptions{Service: "web", NoVolumes: true}).Objects, "secret/web")
	s.wantEdits(s.run(RunOptions{Service: "migrate"}).Objects, "secret/migrate")
}

func TestARunInAnInternalNetworkStaysInside(t *testing.T) {
	s := newRunShop(t, "compose.yaml", `{services: {tool: {image: a, networks: [in]}, web: {image: a}}, networks: {in: {internal: true}}}`)
	s.wantEdits(s.run(RunOptions{Service: "tool"}).Edits, "allow/internal-networks")
}

func TestARunSkipsThePreStartHooksOfItsServiceOnly(t *testing.T) {
	s := newRunShop(t, "compose.yaml", `
services:
  db: {image: db, pre_start: [{command: [chown]}]}
  web:
    image: web
    cap_add: [NET_ADMIN]
    depends_on: [db]
    pre_start: [{command: [migrate]}, {command: [fill], per_replica: true}]
`)
	run := s.run(RunOptions{Service: "web"})

	s.wantEdits(run.Edits, "deployment/db job/db-pre-start-1 service/db service/db-pre-start-1")
	if got := fmt.Sprint(run.Spec.Keys("spec.containers"), run.Required, run.Wanted); got != "[app] [job/p/db-pre-start-1] [deployment/p/db]" {
		t.Errorf("the containers and the awaited workloads are %s, want no hook of web", got)
	}
	if run := s.run(RunOptions{Service: "web", Container: "pre-start-02"}); !run.Spec.Has("spec.containers.pre-start-02.image") {
		t.Error("the spec lacks the hook that the command names")
	}
}

func TestARunNeverReliesOnAnOutdatedJob(t *testing.T) {
	file := func(schema string) string {
		return `services: {migrate: {image: a, command: [` + schema + `]},
  test: {image: a, profiles: [ci], depends_on: {migrate: {condition: service_completed_successfully}}}}`
	}
	migrate := api.Key{Kind: "Job", Namespace: "p", Name: "migrate"}
	s := newRunShop(t, "compose.yaml", file("one"))
	s.run(RunOptions{Service: "test"})

	s.write("compose.yaml", file("two"))
	if run := s.run(RunOptions{Service: "test"}); s.cluster[migrate][app+"args"] != `["two"]` || !slices.Contains(run.Required, migrate) {
		t.Errorf("the job of an earlier run is %v, and the command awaits %v", s.cluster[migrate], run.Required)
	}

	s.deploy()
	s.wantEdits(s.run(RunOptions{Service: "test"}).Edits, "")
	s.write("compose.yaml", file("three"))
	s.refuses("test", "job/p/migrate, which has changed")
}

func TestARunTakesADeployedJobWithABuildAsItIs(t *testing.T) {
	s := newRunShop(t, "compose.yaml", `services: {migrate: {build: .},
  web: {build: ., depends_on: {migrate: {condition: service_completed_successfully}}}}`)
	s.deploy()
	if run := s.run(RunOptions{Service: "web"}); !strings.Contains(strings.Join(run.Notes, " "), "job/p/migrate has run with its deployed") {
		t.Errorf("the notes are %q", run.Notes)
	}
}

func TestADependencyOfRunsFollowsItsMountedFiles(t *testing.T) {
	s := newRunShop(t, "a.sql", "one", "compose.yaml", `services: {db: {image: a, volumes: ["./a.sql:/a.sql:ro"]},
  test: {image: a, depends_on: [db]}}`)
	s.run(RunOptions{Service: "test"})
	s.write("a.sql", "two")
	s.wantEdits(s.run(RunOptions{Service: "test"}).Edits, "deployment/db secret/compose-a-sql")
}
