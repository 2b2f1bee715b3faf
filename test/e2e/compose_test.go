//go:build system

package e2e

import (
	"cmp"
	"crypto/rand"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// A Compose file runs: services find each other at undeclared ports, get their files and passwords, and are pruned.
func TestComposeFile(t *testing.T) {
	c, dir := need(t), t.TempDir()
	c.remove(t, "volume/cafe/own-txt", "volume/cafe/own-db", "secret/cafe/variables", "secret/cafe/compose-site-zip",
		"secret/cafe/compose-own-db-zip", "secret/cafe/compose-own-txt", "secret/cafe/compose-conf-zip")
	write := func(name, content string) string {
		name = filepath.Join(dir, name)
		if err := cmp.Or(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(content), 0o644)); err != nil {
			t.Fatal(err)
		}
		return name
	}
	const back = `
name: cafe
services:
  back_end: {image: &hello "` + helloImage + `", command: [--listen, "0.0.0.0:8080"], restart: always}
`
	write("conf/sub/a.txt", "nested")
	write("own.txt", "writable")
	picture := make([]byte, 2<<20)
	rand.Read(picture)
	write("site/img/a.png", string(picture))
	write("own.db", "\x00\xff")
	file := write("compose.yaml", back+`
  check: {image: *hello, command: [--get, "http://back_end:8080/"], depends_on: [back_end], restart: on-failure, init: true}
  web:
    image: *hello
    tty: true
    user: nobody
    environment: {GREETING: "${WEB_PASSWORD}"}
    ports: ["18083:8080"]
    volumes: ["./conf:/conf:ro", "./own.txt:/own.txt", "./site:/site:ro", "./own.db:/own.db"]
    depends_on: {check: {condition: service_completed_successfully}}
`)
	c.must(t, 1, "apply", "-f", file)
	defer c.must(t, 1, "delete", "-f", file)
	want := strings.TrimSpace(c.must(t, 1, "secret", "reveal", "cafe/variables", "WEB_PASSWORD")) + " from web\n"
	until(t, "web answers", func() bool { return fetchFrom(c, 2, "http://127.0.0.1:18083") == want })
	web := regexp.MustCompile(`web-\w+-0`).FindString(c.must(t, 1, "get", "pods", "-n", "cafe"))
	for path, content := range map[string]string{"/conf/sub/a.txt": "nested", "/own.txt": "writable", "/site/img/a.png": string(picture), "/own.db": "\x00\xff"} {
		to := filepath.Join(t.TempDir(), "copy")
		c.must(t, 1, "cp", "pod/cafe/"+web+":"+path, to)
		if got, _ := os.ReadFile(to); string(got) != content {
			t.Errorf("%s has %.20q, want %.20q", path, got, content)
		}
	}
	says(t, c.must(t, 1, "exec", "pod/cafe/"+web, "--", "/dev/init", "reaper", "", "/bin/hello", "--get=http://localhost:8080/"), "from web")
	c.must(t, 1, "plan", "-f", file) // nothing would change

	write("compose.yaml", back)
	says(t, c.ask(t, 1, "", "apply", "-f", file).String(), "deployment/cafe/web is no longer in the files")
	c.must(t, 1, "apply", "-f", file, "--prune")
	c.awaitGone(t, 1, "deployment/cafe/web")
	c.must(t, 1, "get", "volume/cafe/own-txt")
}

// A site whose labels name no port leads to the lowest TCP port that the image exposes.
func TestComposeSiteAtTheImagesPort(t *testing.T) {
	c, file := need(t), filepath.Join(t.TempDir(), "compose.yaml")
	c.bringWith(t, 1, "localhost/exposing:1", v1.Config{ExposedPorts: map[string]struct{}{"53/udp": {}, "8080/tcp": {}, "9090/tcp": {}}})
	check(t, os.WriteFile(file, []byte(`
name: exposing
services:
  web:
    image: localhost/exposing:1
    labels: {traefik.http.routers.web.rule: 'Host("exposing.example.com")'}
    deploy: {placement: {constraints: [node.hostname != m1, node.hostname != m3]}}
`), 0o644))
	c.must(t, 1, "apply", "-f", file)
	defer c.must(t, 1, "delete", "-f", file)

	l := c.lan(t)
	client := clientAt(func(f func() error) error { return l.Within(3, f) }, netip.AddrPortFrom(c.lab.Address(1), 80))
	until(t, "the site answers", func() bool {
		_, err := get(client, "http://exposing.example.com/")
		return err == nil
	})
	says(t, c.must(t, 1, "get", "pods", "-n", "exposing", "-o", "wide"), " m2 ")
}
