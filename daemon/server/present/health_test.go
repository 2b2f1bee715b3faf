package present

import (
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/pod"
)

// An upgrade's probation compares the processes of a pod only while the spec of its check stays the same.
func TestOnlyASuccessfulEndExcusesAPodFromProbation(t *testing.T) {
	digest := func(status api.Fields) string {
		spec := api.Fields{"spec.containers.app.image": `"a"`, "spec.containers.setup.role": `"init"`}
		return checkDigest(&apiv1.Object{Id: "id", Fields: spec, Status: status})
	}
	const released = "28cd90d793473612" // earlier releases compute this one

	for name, tt := range map[string]struct {
		status  api.Fields
		excused bool
	}{
		"it runs":                 {api.Fields{"status.containers.app.pid": "7"}, false},
		"after an init container": {api.Fields{"status.containers.app.pid": "7", "status.containers.setup.exit": "0"}, false},
		"it was killed":           {api.Fields{"status.containers.app.exit": "137"}, false},
		"it was recycled":         {api.Fields{"status.containers.app.pid": "8", pod.FieldRecycled + ".app": `"app-2"`}, true},
		"it succeeded":            {api.Fields{"status.containers.app.exit": "0"}, true},
	} {
		if got := digest(tt.status); (got != released) != tt.excused {
			t.Errorf("%s: the digest is %s, and was %s", name, got, released)
		}
	}
}
