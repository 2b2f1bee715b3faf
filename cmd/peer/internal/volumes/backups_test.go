package volumes

import (
	"fmt"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestTheBackupOfAnotherClusterIsNotRestoredUnasked(t *testing.T) {
	own, other := &apiv1.VolumeBackup{Id: "own"}, &apiv1.VolumeBackup{Id: "other", Earlier: true}
	if err := ambiguous(state{}, []*apiv1.VolumeBackup{own, other}); !strings.Contains(fmt.Sprint(err), "--at own for this cluster's") {
		t.Errorf("got %v", err)
	}
	if err := ambiguous(state{}, []*apiv1.VolumeBackup{other, other}); err != nil {
		t.Errorf("a new cluster gets %v", err)
	}
}
