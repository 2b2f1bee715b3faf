package pod

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"

	"starling.dev/starling/kinds/host"
)

// A container gets exactly the values of its spec, including keys with dots, and the paths and
// digests from earlier steps.
func TestContainerSpec(t *testing.T) {
	fake := kindtest.NewHost()
	fields := effective(api.Fields{
		"spec.containers.app.image": `"localhost/hello:1"`, "spec.containers.app.command": `["/bin/hello"]`, "spec.containers.app.args": `["-v"]`,
		"spec.containers.app.env.HOME": `"/"`, `spec.containers.app.env."app.name"`: `"web"`, "spec.containers.app.ports.http": "8080",
		"spec.containers.app.resources.cpu": `"1500m"`, "spec.containers.app.resources.memory": `"64Mi"`,
		"spec.containers.app.workdir": `"/srv"`, "spec.containers.app.user": `"7:8"`,
		"spec.containers.app.mounts.data.path": `"/data"`, "spec.containers.app.mounts.data.readonly": "true", "spec.containers.app.mounts.cache.path": `"/cache"`,
		"spec.runtime": `"crun"`, "spec.stop.grace": `"3s"`, "lifecycle.restart": "2",
	})
	fields["status.images.app"], fields["status.network.namespace"] = `"sha256:1"`, `"/run/netns/id"`
	fields["spec.containers.app.mounts.data.machine"], fields["spec.containers.app.mounts.cache.machine"] = `"/volumes/data"`, `"/volumes/cache"`
	if _, err := start(context.Background(), fake, kindtest.Inputs(fields)); err != nil {
		t.Fatal(err)
	}
	want := []host.ContainerSpec{{
		Name: "app", Image: "localhost/hello:1", Digest: "sha256:1", Command: []string{"/bin/hello"}, Args: []string{"-v"},
		Env: map[string]string{"HOME": "/", "app.name": "web"}, WorkDir: "/srv", User: "7:8", CPU: 1500, Memory: 64 << 20,
		Restart: "always", Runtime: "crun", Ports: map[string]uint16{"http": 8080},
		Mounts: []host.Mount{{Source: "/volumes/cache", Target: "/cache"}, {Source: "/volumes/data", Target: "/data", ReadOnly: true}},
	}}
	if !reflect.DeepEqual(fake.Specs, want) {
		t.Errorf("got  %+v\nwant %+v", fake.Specs, want)
	}
	if p := fake.Pod; p.ID != "id" || p.Hostname != "web" || p.NetNS != "/run/netns/id" || p.Stop.Signal != "" || p.Stop.Grace.Seconds() != 3 || p.Rerun != "2" {
		t.Errorf("the pod around it: %+v", p)
	}
}

// If a container exits and is not restarted, the step succeeds, but the pod is not running.
func TestStartTellsOfExits(t *testing.T) {
	fake := kindtest.NewHost()
	fake.Exits["job"] = true
	in := kindtest.Inputs(api.Fields{"spec.containers.app.image": `"i"`, "spec.containers.job.image": `"i"`, "spec.restart": `"never"`})
	out, err := start(context.Background(), fake, in)
	if err != nil {
		t.Fatal(err)
	}
	if out["status.running"] != "false" || out["status.containers.job.exit"] != "3" || out.Has("status.containers.job.pid") || !out.Has("status.containers.app.pid") {
		t.Errorf("got %v", out)
	}
}

// Errors say which object or machine they are about, and wrap their cause.
func TestErrorsSayWhere(t *testing.T) {
	broken := errors.New("broken")
	fields := api.Fields{
		"spec.containers.app.image": `"i"`, "spec.volumes.data.type": `"directory"`, "status.address": `"fd00::1"`, "cluster.routes.b": `["192.0.2.2","fd00::b:0:0/96"]`,
	}
	for _, tt := range []struct {
		part string
		do   func(context.Context, host.Host, lifecycle.Inputs) (lifecycle.Outputs, error)
		says string
	}{
		{"image", pull, "broken"},
		{"network", attach, "on a"},
		{"containers", start, "broken"},
	} {
		fake := kindtest.NewHost()
		fake.Fails[tt.part] = broken
		out, err := tt.do(context.Background(), fake, kindtest.Inputs(fields))
		if !errors.Is(err, broken) || !strings.Contains(err.Error(), tt.says) || out != nil {
			t.Errorf("%s: got %v, %v; want an error with %q", tt.part, out, err, tt.says)
		}
	}
}

func TestOnlyARefreshTakesARebuiltTag(t *testing.T) {
	h := kindtest.NewHost()
	in := kindtest.Inputs(api.Fields{"spec.containers.app.image": `"shop:1"`, "lifecycle.restart": "0"})
	run := func() string {
		t.Helper()
		out, err := pull(t.Context(), h, in)
		if err != nil {
			t.Fatal(err)
		}
		in.Previous = out
		return out.String("status.images.app")
	}
	first := run()
	h.Rebuilt = "-again"
	if again := run(); again != first {
		t.Errorf("the pod ran %s, and runs %s though nobody asked for it", first, again)
	}
	in.Fields["lifecycle.restart"] = "1"
	if restarted := run(); restarted != first {
		t.Errorf("after a restart it runs %s", restarted)
	}
	in.Fields["spec.containers.app.refresh"] = `"now"`
	if refreshed := run(); refreshed != first+"-again" {
		t.Errorf("after a refresh it runs %s", refreshed)
	}
}

// The container of an earlier revision may still run, and print the secret that it got.
func TestPodStaysConfidential(t *testing.T) {
	in := kindtest.Inputs(api.Fields{"spec.containers.app.image": `"x"`, "spec.containers.app.env.A": `"${secret/a:b}"`})
	out, err := start(context.Background(), kindtest.NewHost(), in)
	if err != nil || !Confidential(api.Fields{"spec.containers.app.image": `"missing"`}, out) {
		t.Errorf("got %v, %v", out, err)
	}
}
