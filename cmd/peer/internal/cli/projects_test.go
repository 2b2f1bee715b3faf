package cli

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

func TestDeletingAProjectKeepsItsData(t *testing.T) {
	const objects = "deployment/shop deployment/shop/web config/shop/app secret/shop/db volume/shop/data deployment/project/api"
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"project/shop"}, "deployment/shop/web config/shop/app"},
		{[]string{"project/shop", "--with-data"}, "deployment/shop/web config/shop/app secret/shop/db volume/shop/data"},
		{[]string{"shop"}, "deployment/shop"},
		{[]string{"project/api"}, "deployment/project/api"},
	} {
		var got *apiv1.ApplyRequest
		having(taker(&got), objects, "").run(t, append([]string{"delete"}, c.args...)...).wantOut(t)
		if keys := editedKeys(got); keys != c.want {
			t.Errorf("delete %q deletes %s, want %s", c.args, keys, c.want)
		}
	}

	var got *apiv1.ApplyRequest
	f := having(taker(&got), objects, "")
	f.run(t, "delete", "project/default").wantErr(t, exit.Error, "settings of the cluster")
	f.run(t, "delete", "project/shop", "-n", "bank").wantErr(t, exit.Error, "-n names bank")
	f.run(t, "delete", "project/shpo").wantErr(t, exit.Error, "has no objects")
	f.run(t, "delete", "shop/web", "--with-data").wantErr(t, exit.Error, "--with-data is for a project")
	if got != nil {
		t.Errorf("%s was deleted", editedKeys(got))
	}
}

func TestWaitingForAProjectThatTheNamespaceNamesToo(t *testing.T) {
	o := having(&fake{}, "config/shop/app", "").run(t, "wait", "project/shop", "-n", "shop", "--timeout", "1s")
	if !strings.Contains(o.errs, "waiting for the apps of the project shop") {
		t.Errorf("got %+v, want it to wait for the project's apps", o)
	}
}
