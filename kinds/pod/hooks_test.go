package pod

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
)

func TestHooksReachTheRuntimeInTheOrderOfTheirNames(t *testing.T) {
	const at = "spec.containers.app."
	spec := containerSpec(fields.PodSpec{
		at + "postStart.b.command": api.List("second"), at + "postStart.b.timeout": `"5s"`, at + "postStart.b.env.A": `"1"`,
		at + "postStart.a.command": api.List("first"), at + "postStart.a.user": `"root"`, at + "postStart.a.workdir": `"/srv"`,
		at + "preStop.c.command": api.List("last"),
	}, "app", "")

	want := []host.Hook{
		{Name: "a", Command: []string{"first"}, User: "root", WorkDir: "/srv", Timeout: time.Minute},
		{Name: "b", Command: []string{"second"}, Env: []string{"A=1"}, Timeout: 5 * time.Second},
		{Name: "c", Command: []string{"last"}, Timeout: 5 * time.Minute},
	}
	if !reflect.DeepEqual(spec.PostStart, want[:2]) || !reflect.DeepEqual(spec.PreStop, want[2:]) {
		t.Errorf("got %+v and %+v, want %+v", spec.PostStart, spec.PreStop, want)
	}
}

func TestMistakesInAHookGetARemedy(t *testing.T) {
	const start, stop = "spec.containers.app.postStart.a.", "spec.containers.app.preStop.a."
	for want, f := range map[string]api.Fields{
		"the list is empty":    {start + "command": "[]"},
		"mount a script":       {stop + "command": api.List(strings.Repeat("&", maxHooks/5))},
		"name an object":       {start + "env.A": api.Str("${secret/db}")},
		"not an absolute path": {stop + "workdir": `"srv"`},
		"is not a user":        {start + "user": `"a b"`},
		"1s":                   {start + "timeout": `"0s"`},
	} {
		said := ""
		CheckSpec(f, func(_, format string, args ...any) { said += fmt.Sprintf(format, args...) })
		if !strings.Contains(said, want) {
			t.Errorf("%v: got %q, want %q", f, said, want)
		}
	}
}
