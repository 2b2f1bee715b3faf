package pod

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

func TestMistakesInAContainerGetARemedy(t *testing.T) {
	const at = "spec.containers.app."
	for want, f := range map[string]api.Fields{
		"add resources.cpu":           {at + "resources.reserve.cpu": `"1"`},
		"more than the limit of 1Gi":  {at + "resources.reserve.memory": `"2Gi"`, at + "resources.memory": `"1Gi"`},
		"Did you mean 64Mi":           {at + "resources.reserve.memory": `"64"`, at + "resources.memory": `"1Gi"`},
		"add restart: on-failure":     {fieldMaxRestarts: "3"},
		"not a path within":           {at + "mounts.m.subpath": `"a/../.."`, at + "mounts.m.volume": `"v"`},
		"only a volume has a subpath": {at + "mounts.m.subpath": `"a"`, at + "mounts.m.machine": `"/srv"`},
		`write cdi: ["a.org/gpu=0"]`:  {at + "devices": api.List("a.org/gpu=0")},
		"names no CDI device":         {at + "cdi": api.List("/dev/dri")},
	} {
		said := ""
		CheckSpec(f, func(_, format string, args ...any) { said += fmt.Sprintf(format, args...) })
		if !strings.Contains(said, want) {
			t.Errorf("%v: got %q, want %q", f, said, want)
		}
	}
}
