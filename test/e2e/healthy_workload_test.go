//go:build system

package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"starling.dev/starling/internal/syncs"
)

// healthyWorkload is an entry of a file in testdata/healthy. It runs this computer's programs as nobody, with a tmpfs at /tmp.
type healthyWorkload struct {
	Name          string
	Kind          string            // by default, Deployment
	Shell, Python string            // its program, in one of the two. Python can import web.py
	Files         map[string]string // a config at /app
	Volume        bool              // whether it has one, at /data
	Port          int               // declared and probed
	// These add fields to the spec, in YAML's flow style. In Containers, $BASE stands for the image, the user and the mounts.
	Spec, Containers, Container, Ports, Mounts string

	Then   string            // a command that is run on it after its start
	Visits []healthyVisit    // one round of requests. With any, it gets the site NAME.test, and bots
	Pause  time.Duration     // between two rounds; by default, 3s
	Proof  map[string]string // by command, a text that it must print about the workload in the end
}

// healthyVisit is a request, with the answer that it must get.
type healthyVisit struct {
	Method, Path string
	Times        int           // in each round; by default, once
	Status       int           // 0 accepts any
	Body         string        // a part of it
	Leave        time.Duration // if set, the visitor gives up after it, and expects no answer
}

// botVisits follow each round of visits.
var botVisits = []healthyVisit{
	{Path: "/.env"}, {Path: "/wp-login.php"}, {Path: "/favicon.ico"},
	{Method: "POST", Path: "/xmlrpc.php"}, {Method: "PROPFIND", Path: "/webdav"},
}

func healthyWorkloads(t *testing.T) (all []healthyWorkload) {
	t.Helper()
	files, err := filepath.Glob("testdata/healthy/*.yaml")
	check(t, err)
	for _, file := range files {
		var some []healthyWorkload
		check(t, yaml.Load(readFile(t, file), &some, yaml.WithKnownFields()))
		all = append(all, some...)
	}

	for _, w := range all {
		if len(w.Proof) == 0 && !slices.ContainsFunc(w.Visits, func(v healthyVisit) bool { return v.Status != 0 }) {
			t.Fatalf("nothing shows that %s works; give it a proof, or a visit with a status", w.Name)
		}
	}
	return all
}

func (w healthyWorkload) kind() string { return cmp.Or(w.Kind, "Deployment") }

func (w healthyWorkload) key() string { return strings.ToLower(w.kind()) + "/" + w.Name }

// documents returns the specs of the workload and of its config, volume and site.
func (w healthyWorkload) documents(t *testing.T) (specs []string) {
	t.Helper()
	command := fmt.Sprintf("[/bin/sh, -c, %q]", w.Shell)
	if w.Python != "" {
		command = fmt.Sprintf("[/usr/bin/python3, -uc, %q]", w.Python)
	}

	files := map[string]string{}
	maps.Copy(files, w.Files)
	if strings.Contains(w.Python, "web.serve") {
		files["web.py"] = string(readFile(t, "testdata/healthy/web.py"))
	}

	mounts, fields := programMounts(), w.Container
	if len(files) > 0 {
		encoded, err := json.Marshal(files)
		check(t, err)
		specs = append(specs, fmt.Sprintf("{kind: Config, name: %s, spec: {files: %s}}", w.Name, encoded))
		mounts += fmt.Sprintf(", app: {config: %s, path: /app}", w.Name)
	}
	if w.Volume {
		specs = append(specs, fmt.Sprintf("{kind: Volume, name: %s}", w.Name))
		mounts += fmt.Sprintf(", data: {volume: %s, path: /data}", w.Name)
	}
	if w.Port != 0 {
		fields = fmt.Sprintf("ports: {main: %d, %s}, probes: {readiness: {tcp: %d, timeout: 30s}}, %s", w.Port, w.Ports, w.Port, fields)
	}
	if len(w.Visits) > 0 {
		specs = append(specs, fmt.Sprintf(`{kind: Site, name: %s, spec: {hosts: [%[1]s.test], to: "%[1]s:main"}}`, w.Name))
	}

	base := fmt.Sprintf(`image: %q, user: "65534", reaper: true, env: {PATH: "/usr/bin:/bin", PYTHONPATH: /app},
  mounts: {%s, tmp: {path: /tmp, tmpfs: 16Mi}, %s}`, helloImage, mounts, w.Mounts)
	return append(specs, fmt.Sprintf("{kind: %s, name: %s, spec: {containers: {app: {%s, command: %s, %s}, %s}, %s}}",
		w.kind(), w.Name, base, command, fields, strings.ReplaceAll(w.Containers, "$BASE", base), w.Spec))
}

// browse sends rounds of visitors and bots until ctx ends. A site may lag behind its pods at the start, but from its first good round
// on, every answer must be right.
func (w healthyWorkload) browse(ctx context.Context, t *testing.T, browser *http.Client) {
	pause := cmp.Or(w.Pause, 3*time.Second)
	err := w.round(ctx, browser)
	for err != nil && syncs.After(ctx, pause) {
		t.Logf("site/%s does not work yet: %v", w.Name, err)
		err = w.round(ctx, browser)
	}
	if err != nil {
		t.Errorf("site/%s has never worked: %v", w.Name, err)
	}

	for err == nil && syncs.After(ctx, pause) {
		err = w.round(ctx, browser)
		if err != nil && ctx.Err() == nil {
			t.Errorf("site/%s has stopped working: %v", w.Name, err)
		}
	}
}

func (w healthyWorkload) round(ctx context.Context, browser *http.Client) error {
	for _, v := range slices.Concat(w.Visits, botVisits) {
		for range max(v.Times, 1) {
			if err := v.send(ctx, browser, w.Name+".test"); err != nil && v.Leave == 0 {
				return err
			}
		}
	}
	return nil
}

func (v healthyVisit) send(ctx context.Context, browser *http.Client, host string) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(v.Leave, patience))
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, v.Method, "http://"+host+v.Path, nil)
	if err != nil {
		return err
	}
	response, err := browser.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if (v.Status != 0 && response.StatusCode != v.Status) || !strings.Contains(string(body), v.Body) {
		return fmt.Errorf("%+v got %s: %q", v, response.Status, body)
	}
	return err
}
