package takeover

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/takeover/docker"
	"starling.dev/starling/compose"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/lifecycle"
)

// running returns a replica of a service.
func running(service string, replica int, mounts ...docker.Mount) (c docker.Container) {
	c.Name, c.State.Running, c.Mounts = fmt.Sprint(service, replica), true, mounts
	c.Config.Labels = map[string]string{"com.docker.compose.service": service, "com.docker.compose.container-number": fmt.Sprint(replica)}
	return c
}

func named(volume, target string) docker.Mount {
	return docker.Mount{Type: docker.TypeVolume, Name: volume, Source: "/docker/" + volume, Destination: target, RW: true}
}

// planOf matches containers with a project whose service a has some settings.
func planOf(t *testing.T, settings string, own ...docker.Container) *Plan {
	return planWithout(t, "volumes: {data: {}}\nservices: {a: {image: a, "+settings+"}}", nil, own...)
}

// planWithout matches containers with a Compose file, of which some services are left out.
func planWithout(t *testing.T, text string, without []string, own ...docker.Container) *Plan {
	file := filepath.Join(t.TempDir(), "compose.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	project, err := compose.Read(t.Context(), compose.Options{Files: []string{file}, Name: "p", Without: without})
	if err != nil {
		t.Fatal(err)
	}

	var edits []*apiv1.Edit
	for key, fields := range project.Objects {
		edits = append(edits, &apiv1.Edit{Key: client.KeyTo(key), Fields: fields})
	}
	known := map[string]docker.Volume{
		"v": {Driver: "local"}, "w": {Driver: "local"}, "nfs": {Driver: "local", Options: map[string]string{"device": ":/export"}},
	}
	return match(project, edits, own, known, without)
}

func TestDataWithoutItsCounterpartIsRefused(t *testing.T) {
	home := docker.Mount{Type: docker.TypeBind, Source: "/srv/ada/media", Destination: "/d"}
	for _, tt := range []struct {
		settings string
		mounts   []docker.Mount
		want     string
	}{
		{``, []docker.Mount{named("v", "/d")}, "a1 mounts v at /d, and the files don't"},
		{`volumes: ["data:/d"]`, nil, "a1 has none there"},
		{`tmpfs: [/d]`, []docker.Mount{named("v", "/d")}, "keep no data there"},
		{`volumes: ["data:/d"]`, []docker.Mount{named("nfs", "/d")}, "has a driver or options"},
		{`volumes: ["/srv/media:/d"]`, []docker.Mount{home}, "the files mean /srv/media"},
		{`volumes: ["data:/d", "data:/e"]`, []docker.Mount{named("v", "/d"), named("w", "/e")}, "would both be copied"},
		{`volumes: ["data:/d", /e]`, []docker.Mount{named("v", "/d"), named("v", "/e")}, "would be split"},
		{
			`volumes: ["data:/d", "/docker/v/part:/e"]`,
			[]docker.Mount{named("v", "/d"), {Type: docker.TypeBind, Source: "/docker/v/part", Destination: "/e", RW: true}},
			"the mount /docker/v/part also writes to v",
		},
		{`scale: 2`, nil, "and 2 in the files"},
		{`environment: {DB_PASSWORD: "${DB_PASSWORD}"}`, nil, "another value for DB_PASSWORD"},
	} {
		p := planOf(t, tt.settings, running("a", 1, tt.mounts...))
		if got := fmt.Sprint(errors.Join(p.problems...)); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.settings, got, tt.want)
		}
	}
}

func TestEachReplicaKeepsItsAnonymousVolume(t *testing.T) {
	p := planOf(t, "scale: 2, volumes: [/d]", running("a", 10, named("w", "/d")), running("a", 2, named("v", "/d")))
	got := ""
	for _, c := range p.sortedCopies() {
		got += fmt.Sprintln(c.source, c.Key)
	}
	if got != "/docker/v volume/p/a-0-d\n/docker/w volume/p/a-1-d\n" || len(p.problems) > 0 {
		t.Errorf("the copies are\n%s%v", got, p.problems)
	}
}

func TestDockersReplicasCountAsExisting(t *testing.T) {
	p := planOf(t, "scale: 2, volumes: [/d]", running("a", 1, named("w", "/d")), running("a", 2, named("v", "/d")))
	key := api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}
	edits := []*apiv1.Edit{{Fields: p.fields(key)}}

	planned := lifecycle.Edited{Key: key, After: withExistingReplicas(edits)[0].GetFields()}
	if fault := deployment.CheckReplicas(planned, func(api.Key) bool { return true }); fault != nil {
		t.Errorf("the plan is refused: %v", fault)
	}
	if p.fields(key).Has(deployment.FieldReplicates) {
		t.Error("the spec that is applied says more than the files")
	}
}

func TestAnotherWriterIsRefusedAndAReaderIsNamed(t *testing.T) {
	p := planOf(t, `volumes: ["data:/d"]`, running("a", 1, named("v", "/d")))
	reads := named("v", "/backup")
	reads.RW = false

	p.checkOthers([]docker.Container{running("writer", 1, named("v", "/d")), running("reader", 1, reads), running("c", 1, named("v2", "/d"))})
	if len(p.problems) != 1 || !strings.HasPrefix(p.problems[0].Error(), "writer1") {
		t.Errorf("the problems are %v", p.problems)
	}
	if len(p.Warnings) != 1 || !strings.HasPrefix(p.Warnings[0], "reader1") {
		t.Errorf("the warnings are %v", p.Warnings)
	}
}

func TestAVariableThatTheShellHasLostIsRefused(t *testing.T) {
	c := running("a", 1)
	c.Config.Env = []string{"CLOSED=true", "UNUSED"}
	if p := planOf(t, "environment: [CLOSED, UNUSED]", c); len(p.problems) != 1 || !strings.Contains(p.problems[0].Error(), "CLOSED") {
		t.Errorf("the problems are %v", p.problems)
	}
}

func TestAShakedownHasNoTunnelNoUpdatesAndNoSharedNetwork(t *testing.T) {
	tunnel := running("b", 1)
	tunnel.Config.Image = "registry.example:5000/cloudflared:1"
	p := planOf(t, `network_mode: host, x-update: {schedule: "@daily"}}, b: {image: b`, running("a", 1), tunnel)
	p.checkShakedown()

	shakedown := &Plan{edits: p.shakedownEdits()}
	if a := shakedown.fields(p.project.Services["a"].Workload); a == nil || sharesNetwork(a) || a.Has("spec.update.schedule") {
		t.Errorf("the service has %v", a)
	}
	if shakedown.fields(p.project.Services["b"].Workload) != nil {
		t.Error("the tunnel runs")
	}

	p = planOf(t, `depends_on: [b]}, b: {image: b`, running("a", 1), tunnel)
	p.checkShakedown()
	if !strings.Contains(fmt.Sprint(p.problems), "--no-fallback") {
		t.Errorf("the problems are %v", p.problems)
	}
}

func TestAWorkerThatHasJustCrashedHoldsUpTheShakedown(t *testing.T) {
	check := planOf(t, "", running("a", 1)).podCheck(t.Context(), "m1")
	for restarts, holdsUp := range map[string]bool{"0": false, "1": true} {
		status := api.Fields{"status.containers.app.restarts": restarts, "status.containers.app.started": api.Time(time.Now().Add(time.Hour))}
		if proven, lacking := check(&apiv1.Object{Status: status}); proven || (lacking != nil) != holdsUp {
			t.Errorf("after %s restarts: %v, %v", restarts, proven, lacking)
		}
		if err := checkRestarts(&apiv1.Object{Status: status}, time.Now().Add(2*time.Hour)); err != nil {
			t.Errorf("an hour later: %v", err)
		}
	}
}
