package pod

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/lifecycle"
)

func TestAMissingFileIsLinkedToTheMountAboveIt(t *testing.T) {
	const mounts = "spec.containers.app.mounts."
	of := lifecycle.Subject{Object: &lifecycle.Object{
		Key:    api.Key{Kind: "Pod", Namespace: "default", Name: "web"},
		Fields: api.Fields{mounts + "code.path": api.Str("/app"), mounts + "tools.path": api.Str("/usr/sbin")},
	}}
	for message, linked := range map[string]bool{
		`exec: "/app/run": stat /app/run: no such file or directory`:                        true,
		"exited\npython3: can't open file '/app/a.py': [Errno 2] No such file or directory": true,
		`exec: "nginx": executable file not found in $PATH`:                                 true,
		"Error: Cannot find module '/app/index.js'":                                         true,
		"/app/run: line 3: /usr/bin/psql: not found":                                        false,
		"/app/run: line 3: psql: command not found":                                         false,
		"/app/data is corrupt\nuser not found":                                              false,
		"/application/run: no such file":                                                    false,
	} {
		step := lifecycle.StepState{Step: "container", State: lifecycle.StateRetrying, Code: api.ContainerExited, Message: message}
		if got := cause(&lifecycle.Scene{}, of, step, finding.Finding{}).Remedy.Text; strings.Contains(got, "may hide it") != linked {
			t.Errorf("after %q: %s", message, got)
		}
	}
}
