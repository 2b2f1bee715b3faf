package cli

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

// Each of these commands changes one field and keeps the others.
func TestPatches(t *testing.T) {
	const target, ignore = "lifecycle.target", "lifecycle.ignoreDNS"
	patch := func(key *apiv1.Key, fields map[string]string, unset ...string) *apiv1.Edit {
		return &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: key, Fields: fields, Unset: unset, MustExist: true}
	}
	m2 := &apiv1.Key{Kind: "Machine", Name: "m2"}
	for line, want := range map[string]*apiv1.Edit{
		"restart web":                                patch(web(), map[string]string{"lifecycle.restart": "5"}),
		"switch web stopped --mode fail":             switching(&apiv1.SwitchTo{Target: "stopped", Mode: "fail"}),
		"switch web ready --skip image":              switching(&apiv1.SwitchTo{Target: "ready", Skip: []string{"image"}}),
		"switch web --cancel":                        switching(&apiv1.SwitchTo{Cancel: true}),
		"machine drain m2":                           patch(m2, map[string]string{target: `"drained"`}, "lifecycle.evict", ignore),
		"machine drain m2 --evict":                   patch(m2, map[string]string{target: `"drained"`, "lifecycle.evict": "true"}, ignore),
		"machine drain m2 --ignore-dns":              patch(m2, map[string]string{target: `"drained"`, ignore: "true"}, "lifecycle.evict"),
		"machine resume machine/m2":                  patch(m2, nil, "lifecycle.target", "lifecycle.evict", ignore),
		"machine label m2 disk=ssd a.b/c= old- x=y-": patch(m2, map[string]string{"spec.labels.disk": `"ssd"`, `spec.labels."a.b/c"`: `""`, "spec.labels.x": `"y-"`}, "spec.labels.old"),
	} {
		var got *apiv1.ApplyRequest
		f := taker(&got)
		f.get = func(*apiv1.GetRequest) (*apiv1.GetResponse, error) {
			return &apiv1.GetResponse{Objects: []*apiv1.Object{{Key: web(), Fields: map[string]string{"lifecycle.restart": "4"}}}}, nil
		}
		f.run(t, strings.Fields(line)...).wantOut(t, "changed")
		wantEdits(t, got, want)
	}
	(&fake{}).run(t, "machine", "label", "m2", "ssd").wantErr(t, exit.Error, `label "ssd": write KEY=VALUE`)
}
