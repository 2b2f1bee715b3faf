package pod

import (
	"maps"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

var initAndApp = fields.PodSpec{
	"spec.containers.init.role": api.Str(host.RoleInit), "spec.containers.app.resources.memory": `"1Ki"`,
}

func TestAPodRunsWhileOnlyInitContainersHaveEnded(t *testing.T) {
	initRuns, initEnded := host.ContainerStatus{Name: "init"}, host.ContainerStatus{Name: "init", Exited: true}
	appRuns, appEnded := host.ContainerStatus{Name: "app"}, host.ContainerStatus{Name: "app", Exited: true}
	for name, tt := range map[string]struct {
		statuses       []host.ContainerStatus
		running, ended bool
	}{
		"the app waits for its turn": {[]host.ContainerStatus{initRuns}, false, false},
		"the app never started":      {[]host.ContainerStatus{initEnded}, false, false},
		"the app runs":               {[]host.ContainerStatus{initEnded, appRuns}, true, false},
		"the app has ended":          {[]host.ContainerStatus{initEnded, appEnded}, false, true},
	} {
		out := summarizeContainers(initAndApp, tt.statuses)
		if ended := out.ended(initAndApp); out.Running != tt.running || ended != tt.ended {
			t.Errorf("%s: running is %t and ended %t, want %t and %t", name, out.Running, ended, tt.running, tt.ended)
		}
		if got := allExited(api.Fields(initAndApp), codec.Encode(out)); got != tt.ended {
			t.Errorf("%s: by the flat status, ended is %t, want %t", name, got, tt.ended)
		}
	}
}

func TestTheStatusKeepsZerosAndTheLimitOfAKilledContainer(t *testing.T) {
	got := codec.Encode(summarizeContainers(initAndApp, []host.ContainerStatus{
		{Name: "init", ID: "i", Exited: true}, {Name: "app", ID: "a", Restarts: 2, Exited: true, ExitCode: 137, OOM: true},
	}))
	want := api.Fields{
		"status.containers.init.id": `"i"`, "status.containers.init.restarts": "0", "status.containers.init.exit": "0",
		"status.containers.app.id": `"a"`, "status.containers.app.restarts": "2", "status.containers.app.exit": "137",
		fieldOutOfMemory + ".app": "1024", "status.running": "false",
	}
	if !maps.Equal(got, want) {
		t.Errorf("the outputs are %v, want %v", got, want)
	}
}

func TestAPlanExpectsAllButInitContainersToRun(t *testing.T) {
	got := started(lifecycle.Inputs{Fields: api.Fields(initAndApp), Previous: api.Fields{
		"status.containers.init.exit": "0", "status.containers.app.id": `"a"`, "status.containers.app.exit": "1",
		"status.containers.removed.id": `"r"`, fieldExposed + ".app": "80", "status.running": "false",
	}})
	want := api.Fields{
		"status.containers.init.exit": "0", "status.containers.app.id": `"a"`, fieldExposed + ".app": "80", "status.running": "true",
	}
	if !maps.Equal(got, want) {
		t.Errorf("the outputs are %v, want %v", got, want)
	}
}
