package auth

import (
	"maps"
	"slices"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
)

func TestEachCallHasARow(t *testing.T) {
	var calls []string
	methods := apiv1.File_starling_proto.Services().ByName("Starling").Methods()
	for i := range methods.Len() {
		calls = append(calls, string(methods.Get(i).Name()))
	}

	slices.Sort(calls)
	if rows := slices.Sorted(maps.Keys(table)); !slices.Equal(rows, calls) {
		t.Errorf("the table has rows for\n%v\nand the API has the calls\n%v", rows, calls)
	}
}

func TestACallWithoutARowIsRefused(t *testing.T) {
	for _, caller := range []Callers{Person, Manager, Member} {
		if err := Check(caller, "/"+apiv1connect.StarlingName+"/Later"); api.CodeOf(err) != api.Unauthorized {
			t.Errorf("caller %d: %v", caller, err)
		}
	}
}

func TestAMemberMakesOnlyTheCallsThatItsPodsNeed(t *testing.T) {
	allowed := slices.DeleteFunc(slices.Sorted(maps.Keys(table)), func(call string) bool { return Check(Member, call) != nil })
	want := []string{"AwaitRequests", "ConfirmDrain", "ExportRelease", "ExportSecret", "Images", "Observe", "SendVolume", "WakePod"}
	if !slices.Equal(allowed, want) {
		t.Errorf("a member may call %v", allowed)
	}
}
