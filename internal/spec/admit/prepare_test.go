package admit

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/peer"
)

func TestEditsOfProgramsForTheFirstReleaseAreTranslated(t *testing.T) {
	old := api.Key{Kind: "PinnedDeployment", Namespace: "default", Name: "web"}
	fields := api.Fields{"spec.replicas": "2", "spec.next.containers.app.image": `"web:1"`, "spec.next.partition": `"pinned"`}
	edits := []peer.Edit{{Kind: peer.EditApply, Key: old, Fields: fields}, {Kind: peer.EditDelete, Key: old}}
	p, err := Prepare(t.Context(), Secrets{}, edits, Apply)
	if err != nil {
		t.Fatal(err)
	}

	applied := p.Edits[0]
	if problems := kinds.Catalog().Validate(applied.Key.Kind, applied.Fields); len(problems) > 0 || len(p.Notes) == 0 {
		t.Errorf("%v has the problems %v, and the notes %q", applied, problems, p.Notes)
	}
	if applied.Fields.String("spec.onLoss") != "wait" || p.Edits[1].Key.Kind != "Deployment" || !fields.Has("spec.next.partition") {
		t.Errorf("%v became %v", fields, p.Edits)
	}
}
