//go:build system

package e2e

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// homeServices has all kinds of mounts, a site, and the machine's network. The job waits for the database, and then fails.
const homeServices = `
  web:
    image: registry.test/home:1
    restart: always
    entrypoint: [/hello]
    environment: {DB_PASSWORD: "${DB_PASSWORD:-first-password}"}
    expose: [8080]
    labels: ["traefik.http.routers.web.rule=Host(` + "`home.test`" + `)"]
    volumes: ["./uploads:/uploads", "./uploads/small:/small:ro", "./empty:/empty", PROGRAMS]
    depends_on: [db]
  hub:
    image: localhost/home:1
    restart: unless-stopped
    entrypoint: [/hello, --listen, "0.0.0.0:8123"]
    network_mode: host
  migrate:
    image: registry.test/home:1
    restart: "no"
    entrypoint: [/bin/bash, -c, "MAY_PASS && exit; until : </dev/tcp/db/5432; do sleep 1; done; sleep 2; false"]
    volumes: ["SHARED:/shared", PROGRAMS]
`

// listFiles prints the files of the service web.
const listFiles = `find /uploads /small /empty /state -printf '%p %U:%G %m %l\n' | sort; cat /version /state/key; cksum /uploads/film`

func TestTakeoverMovesAWholeProject(t *testing.T) {
	h := newHomeServer(t, 2, homeDatabase+homeServices)
	w := h.rows(t, "10.64.0.1")
	h.shell(t, `head -c 40M /dev/urandom >uploads/film; ln -s film uploads/link; touch uploads/small/a; chmod 2750 uploads/small
		chown -R 33:34 uploads empty; docker exec home_web_1 sh -c 'echo kept >/state/key'`)
	h.buildImage(t, "newer")
	files := h.docker.Must(t, "docker", "exec", "home_web_1", "sh", "-c", listFiles)

	otherPassword := h.takeover()
	otherPassword.Env = append(otherPassword.Env, "DB_PASSWORD=second-password")
	refuses(t, finish(t, otherPassword), "home_web_1 has another value for DB_PASSWORD")

	refuses(t, finish(t, h.takeover()), "starting with closed ports", "job/home/migrate", "Docker's containers run again")
	h.onlyDockerServes(t, w, "a broken takeover")
	refuses(t, h.ask(t, 1, "", "deploy", h.project), "takeover of home from Docker is unfinished")

	h.shell(t, "touch ../home-shared/ok")
	done := h.takeOver(t)
	t.Log(done)
	says(t, done.out, "home_rows", "is copied to volume/home/rows", "home-shared", "is used in place")
	h.dockerHas(t, "exited no:0")
	w.keepsAll(t, "the takeover")
	if got := h.must(t, 1, "exec", "home/web", "--", "sh", "-c", listFiles); got != files {
		t.Errorf("the files are\n%s\nand in Docker they were\n%s", got, files)
	}
	for _, request := range []string{"http://10.64.0.1:8123", "-H 'Host: home.test' http://10.64.0.2"} {
		until(t, request+" answers", func() bool { return strings.Contains(h.shell(t, "curl -s -m 5 "+request+" || true"), "hello") })
	}

	says(t, h.must(t, 1, "get", "deployment/home/web", "-o", "yaml"), "updated:", "registry.test/home:1@sha256:")
	h.must(t, 1, "exec", "home/web", "--", "rm", "/uploads/film")
	h.shell(t, "test -s uploads/film")
	h.must(t, 1, "plan", "-f", h.project+"/compose.yaml") // it fails if an apply would change something

	h.must(t, 1, "delete", "-f", h.project+"/compose.yaml")
	h.must(t, 1, "wait", "--for", "deleted", "deployment/home/db", "deployment/home/web", "deployment/home/hub", "job/home/migrate")
	h.must(t, 1, "deploy", h.project)
	says(t, h.must(t, 1, "exec", "home/web", "--", "sh", "-c", "cat /version /state/key; test ! -e /uploads/film"), "running\nkept")
	w.keepsAll(t, "a delete and a deploy")
}

// staysClosed checks that the database of a shakedown works, and takes no row from outside for a while.
func (h homeServer) staysClosed(t *testing.T, w *writer) {
	before := w.acked.Load()
	until(t, "the database answers in its pod", func() bool {
		psql := "/usr/lib/postgresql/*/bin/psql -h 127.0.0.1 postgres -c 'select pg_sleep(3)'"
		return h.ask(t, 1, "", "exec", "home/db", "--", "sh", "-c", psql).code == 0
	})
	if w.acked.Load() != before {
		t.Error("the shakedown has taken rows")
	}
}

func TestTakeoverSurvivesAnInterruptionAtEachStage(t *testing.T) {
	h := newHomeServer(t, 1, strings.Replace(homeDatabase, "5432:", "127.0.0.1:5432:", 1)+`
  hold:
    image: localhost/home:1
    restart: "no"
    init: true
    entrypoint: [/bin/sh, -c, "until MAY_PASS; do sleep 0.2; done"]
    volumes: ["SHARED:/shared", PROGRAMS]
`)
	w := h.rows(t, "127.0.0.1")

	stages := []string{"sending", "copying the data", "stopping Docker's", "copying the last", "starting with closed ports", "m1: ready"}
	for _, stage := range stages {
		h.disturb(t, stage, (*os.Process).Kill)
		if stage == "m1: ready" {
			h.staysClosed(t, w)
		}
		refuses(t, finish(t, h.takeover("--without", "misspelt")), `no service "misspelt"`) // it ends before its own attempt
		h.onlyDockerServes(t, w, "a kill at "+stage)
	}

	interrupt := func(p *os.Process) error { return p.Signal(os.Interrupt) }
	says(t, h.disturb(t, "stopping Docker's", interrupt), "Docker's containers run again")
	h.onlyDockerServes(t, w, "Ctrl-C")

	h.shell(t, "touch ../home-shared/ok") // no earlier shakedown could end
	h.disturb(t, "opening ports", (*os.Process).Kill)
	h.takeOver(t)
	h.dockerHas(t, "exited no:0")
	w.keepsAll(t, "a kill at the opening")

	// Even if the record is rolled back, Docker's old rows replace no new ones.
	h.must(t, 1, "rollback", "config/home/compose-takeover")
	says(t, h.must(t, 1, "why", "home/db"), "the ports of home are closed")
	says(t, h.takeOver(t).err, "taken over before")
	h.dockerHas(t, "exited no:0")
	w.keepsAll(t, "a repetition")

	h.must(t, 1, "delete", "-f", h.project+"/compose.yaml")
	h.must(t, 1, "delete", "config/home/compose-takeover")
	h.must(t, 1, "wait", "--for", "deleted", "deployment/home/db", "job/home/hold", "service/home/db", "service/home/hold")
	refuses(t, finish(t, h.takeover()), "volume/home/rows", "holds other data", "not touched")
}

// An image from Docker has another digest than the same image in its registry.
func TestTakeoverIsFollowedOnlyByRealUpdates(t *testing.T) {
	h := newHomeServer(t, 1, homeDatabase)
	h.rows(t, "10.64.0.1")
	registry, services := h.startRegistry(t), ""
	registry.publish(t, "first", "current", "old")
	for _, name := range []string{"current", "old"} {
		services += fmt.Sprintf(`  %s: {image: "127.0.0.1:%d/%[1]s:1", x-update: {schedule: "* * * * *"}}`+"\n", name, followedPort)
	}
	h.shell(t, "echo '"+services+"' >>compose.yaml; docker-compose up -d")
	registry.publish(t, "second", "old")

	h.takeOver(t, "--no-fallback")
	h.awaitUpdate(t, 1, "home/old")
	h.awaitReady(t, 1, "deployment/home/old")
	h.must(t, 1, "plan", "-f", h.project+"/compose.yaml") // it fails if an apply would undo the update
	h.wantUpdates(t, 1, "home/old")
	h.wantUpdates(t, 0, "home/current")
}

// BenchmarkTakeover compares the longest pause between two rows during a takeover with that during `docker restart`. The table
// of 1 GB is one file, which keeps changing.
func BenchmarkTakeover(b *testing.B) {
	h := newHomeServer(b, 1, homeDatabase)
	w := h.rows(b, "10.64.0.1")
	h.shell(b, `psql -h 10.64.0.1 -U nobody postgres -c 'alter table t add filler text' \
		-c 'insert into t select null, repeat(md5(i::text), 56) from generate_series(1, 500000) i' -c 'create index on t (n)' -c checkpoint
		sync`)

	pauseOf := func(do func()) float64 {
		w.missing(b)
		w.pause.Store(0)
		do()
		if n := w.missing(b); n > 0 {
			b.Fatalf("%d rows are lost", n)
		}
		return float64(w.pause.Load()) / 1e9
	}
	restart := pauseOf(func() { h.shell(b, "docker restart home_db_1") })
	takeover := pauseOf(func() { b.Log(regexp.MustCompile(`volume/home/rows.*`).FindString(h.takeOver(b).out)) })

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(takeover, "s")
	b.ReportMetric(restart, "baseline-s")
	b.ReportMetric(takeover-restart, "added-s(target:5)")
}
