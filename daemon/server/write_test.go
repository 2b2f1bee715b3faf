package server

import (
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestApplyIgnoresTheRestoreOfAnExportedObject(t *testing.T) {
	exported := map[string]string{"spec.replicas": "2", "lifecycle.restore": `["id","12"]`}
	edits, err := editsOf(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Fields: exported}}})
	if err != nil || len(edits[0].Fields) != 1 || !edits[0].Fields.Has("spec.replicas") {
		t.Errorf("got %v, %v", edits, err)
	}
}
