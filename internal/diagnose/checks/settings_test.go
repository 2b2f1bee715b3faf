package checks

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
)

func remedyFor(setup pod.Setup, line string) string {
	k := newTalker(time.Hour)
	k.Setup = setup
	return observe.Decode(k.says(3, line)[0]).Remedy.Text
}

func TestRemedyNamesOnlyFieldsThatTheSpecHas(t *testing.T) {
	const edit = " with `peer edit deployment/web`"
	env, mounts := map[string]pod.Variable{"DB": {}}, []pod.Mount{{Field: "mounts.conf", Type: pod.MountValues}, {Field: "mounts.data"}}
	for want, setup := range map[string]pod.Setup{
		"in the program's own settings":         {},
		"in spec.containers.app.command" + edit: {HasCommand: true},
		"in the files of mounts.conf":           {Mounts: mounts},
		"in spec.containers.app.args or spec.containers.app.env" + edit + ", or in the files of mounts.conf": {
			HasArgs: true, Env: env, Mounts: mounts,
		},
	} {
		for _, line := range []string{"bad address 'db'", "connection refused", "no route to host", "i/o timeout", "wrong version number"} {
			got := remedyFor(setup, line)
			if !strings.Contains(got, want) || (setup.Env == nil && strings.Contains(got, ".env")) {
				t.Errorf("%q: got %q, want %q in it", line, got, want)
			}
		}
	}
}

func TestRemedyNamesTheExtraHostInTheLine(t *testing.T) {
	setup := pod.Setup{ExtraHosts: map[string][]string{"db": {"10.64.0.9", "fd00::9"}, "gateway": {"machine"}}}
	for host, want := range map[string]bool{
		"(10.64.0.9)": true, "10.64.0.9:80": true, "[fd00::9]:80": true, "http://DB:80/": true, "db.": true,
		"10.64.0.99": false, "fd00::9:1": false, "db.example.com": false, "mongodb": false, "machine": false,
	} {
		got := remedyFor(setup, "can't connect to "+host+": No route to host")
		if strings.Contains(got, "spec.extraHosts.db gives db the address 10.64.0.9 and fd00::9") != want {
			t.Errorf("%s: got %q", host, got)
		}
	}
}
