//go:build system

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// migrating is a project whose migration fails if it runs twice on the same data.
const migrating = `name: shop
services:
  db:
    image: postgres:17
    stop_signal: SIGINT
    environment: {POSTGRES_PASSWORD: cents}
    volumes: [data:/var/lib/postgresql/data]
    healthcheck: {test: [CMD, pg_isready, -h, localhost], interval: 1s}
  migrate:
    image: postgres:17
    restart: "no"
    entrypoint: [psql, -h, db, -U, postgres, -c, "create table %s ()"]
    environment: {PGPASSWORD: cents}
    depends_on: {db: {condition: service_healthy}}
  web:
    image: acme/web
    build: {context: ., args: {WORD: %[1]s}}
    depends_on: {migrate: {condition: service_completed_successfully}}
volumes: {data: {}}
`

// A migration runs in a fork exactly when the data lacks its result. A build for a fork, or a deleted one, moves no tag.
func TestAForkRehearsesAMigration(t *testing.T) {
	c := need(t)
	c.must(t, 1, "image", "load", "-f", shopImages(t))
	dir, write := c.workshop(t)
	write("Dockerfile", dockerfile+"ARG WORD\nENV GREETING=$WORD\n")
	deploy := func(project, table string) {
		t.Helper()
		write("compose.yaml", fmt.Sprintf(migrating, table))
		c.must(t, 1, "deploy", dir, "--builder", "buildah", "--project", project)
	}
	hasTables := func(project, want string) {
		t.Helper()
		const query = "select string_agg(tablename, ' ' order by tablename) from pg_tables where schemaname = 'public'"
		if got := c.must(t, 1, "exec", project+"/db", "--", "psql", "-U", "postgres", "-Atc", query); strings.TrimSpace(got) != want {
			t.Errorf("%s has the tables %q, want %q", project, got, want)
		}
	}
	deploy("shop", "first")

	c.must(t, 2, "fork", "shop", "pr")
	c.must(t, 2, "fork", "shop", "pr", "--refresh")
	hasTables("pr", "first")
	says(t, c.must(t, 3, "fork", "shop", "blank", "--empty"), "job/blank/migrate runs, since the data lacks its result")
	hasTables("blank", "first")

	deploy("pr", "second")
	hasTables("pr", "first second")
	c.must(t, 3, "delete", "project/blank", "--with-data")
	refuses(t, c.ask(t, 3, "", "deploy", dir, "--builder", "buildah", "--project", "blank"), "blank was a fork, and is gone")
	c.apply(t, 1, "alice", `{kind: Pod, namespace: shop, name: tagged, spec: {containers: {app: {image: acme/web}}}}`)
	c.awaitReady(t, 1, "pod/shop/tagged")
	c.greets(t, 1, "shop/tagged", 1, "first")

	says(t, c.must(t, 2, "fork", "shop", "pr", "--refresh"), "job/pr/migrate runs again")
	hasTables("pr", "first second")

	c.must(t, 3, "fork", "--lift", "pr")
	c.must(t, 3, "wait", "job/pr/migrate", "deployment/pr/db", "deployment/pr/web")
	hasTables("shop", "first")
}
