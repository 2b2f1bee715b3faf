package cli

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

func TestRollIsOneWrite(t *testing.T) {
	deployment := &apiv1.Key{Kind: "Deployment", Namespace: "default", Name: "web"}
	status := map[string]string{"status.previous": "1"}
	for how, want := range map[string]*apiv1.Edit{
		"10%":   {Fields: map[string]string{"lifecycle.percent": "10"}, Unset: []string{"lifecycle.paused"}},
		"100":   {Fields: map[string]string{"lifecycle.percent": "100"}, Unset: []string{"lifecycle.paused"}},
		"pause": {Fields: map[string]string{"lifecycle.paused": "true"}},
		"abort": {Fields: map[string]string{"lifecycle.percent": "0"}, Unset: []string{"lifecycle.paused"}},
	} {
		var got *apiv1.ApplyRequest
		f := taker(&got)
		f.get = func(*apiv1.GetRequest) (*apiv1.GetResponse, error) {
			return &apiv1.GetResponse{Objects: []*apiv1.Object{{Key: deployment, Status: status}}}, nil
		}
		f.run(t, "roll", "web", how).wantOut(t, "deployment/web changed")
		want.Kind, want.Key, want.MustExist = apiv1.EditKind_EDIT_KIND_PATCH, deployment, true
		if len(got.GetEdits()) != 1 || !proto.Equal(got.GetEdits()[0], want) {
			t.Errorf("roll %s: %v, want %v", how, got.GetEdits(), want)
		}
	}
}

func TestRollRefuses(t *testing.T) {
	f := &fake{get: func(*apiv1.GetRequest) (*apiv1.GetResponse, error) {
		return &apiv1.GetResponse{Objects: []*apiv1.Object{{}}}, nil
	}}
	f.run(t, "roll", "web", "101%").wantErr(t, exit.Error, "write 0% to 100%, pause or abort")
	f.run(t, "roll", "web", "half").wantErr(t, exit.Error, `"half" is not a percentage`)
	f.run(t, "roll", "pod/web", "10%").wantErr(t, exit.Error, "pod/web is not a Deployment")
	f.run(t, "roll", "web", "abort").wantErr(t, exit.Error, "deployment/web has no previous revision")
	f.run(t, "roll", "web").wantErr(t, exit.Error, "name a deployment and a percentage")
}

func TestRollSaysThatThePercentageIsBelowOnePod(t *testing.T) {
	var got *apiv1.ApplyRequest
	f := taker(&got)
	f.get = func(*apiv1.GetRequest) (*apiv1.GetResponse, error) {
		return &apiv1.GetResponse{Objects: []*apiv1.Object{{Fields: map[string]string{"spec.replicas": "3", "lifecycle.percent": "10"}}}}, nil
	}
	o := f.run(t, "roll", "web", "10%")
	o.wantOut(t, "changed")
	if !strings.Contains(o.errs, "That is none of the 3 pods. The lowest percentage for one pod is 17%.") {
		t.Errorf("it says %q", o.errs)
	}
}

func TestPauseAndStopSayHowToUndoThem(t *testing.T) {
	f := having(&fake{}, "deployment/web", "")
	f.apply = func(*apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) { return &apiv1.ApplyResponse{}, nil }

	f.run(t, "roll", "web", "pause").wantErr(t, exit.OK, "each pod keeps the revision", "`peer roll deployment/web 100%`")
	f.run(t, "stop", "web").wantErr(t, exit.OK, "keeps its spec", "`peer start deployment/web`")
}
