package cli

import (
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/exit"
)

// servingShop returns a peer with the app shop/web, and its answer to Status.
func servingShop() (*fake, *apiv1.StatusResponse) {
	app := &apiv1.Object{
		Key: &apiv1.Key{Kind: "Deployment", Namespace: "shop", Name: "web"}, Verdict: "converged", Phase: "ready",
		Fields: api.Fields{"spec.containers.app.image": `"web:1"`}, Status: api.Fields{"status.ready": "1", "status.replicas": "1"},
		Urls: []string{"https://shop.test/"},
	}
	status := &apiv1.StatusResponse{
		Objects: []*apiv1.ObjectState{{Object: app}},
		Apps: []*apiv1.Summary{{
			Object: app, State: "ready", Ready: 1, Wanted: 1, Images: []string{"web:1"}, Urls: app.Urls,
			Pods: []*apiv1.PodGroup{{Phase: "ready", First: []*apiv1.GroupedPod{{Name: "web-0", Machine: "m2"}}}},
		}},
	}
	return &fake{
		status: func(*apiv1.StatusRequest) (*apiv1.StatusResponse, error) { return status, nil },
		get: func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
			if r.GetNamespace() != "shop" {
				return nil, refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "it does not exist"))
			}
			return &apiv1.GetResponse{Objects: []*apiv1.Object{app}}, nil
		},
		why: func(r *apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
			return &apiv1.WhyResponse{Verdict: "blocked", Sentence: "about " + client.KeyOf(r.GetKey()).String()}, nil
		},
	}, status
}

func TestAppsAndProjectsShowStateImageAndURL(t *testing.T) {
	f, status := servingShop()
	for _, line := range []string{"apps", "apps shop", "apps -n shop -o wide", "status shop", "status namespace/shop"} {
		f.run(t, strings.Fields(line)...).wantOut(t, "shop/web   1/1     ready   web:1   https://shop.test/")
	}
	f.run(t, "status", "deployment/shop/web").wantOut(t, "ready, 1 of 1 pod ready", "web:1", "https://shop.test/", "shop/web-0   ready   m2")
	f.run(t, "status", "deployment/shop/web").wantOut(t, "APP-REV")
	f.run(t, "apps", "shop", "-n", "wiki").wantErr(t, exit.Error, "leave one of them out")

	status.Apps, status.Objects = nil, nil
	f.run(t, "apps", "wiki").wantErr(t, exit.Error, "there is no project wiki")
}

func TestWhyWithoutAnObjectExplainsTheWorstProblem(t *testing.T) {
	f, status := servingShop()
	f.run(t, "why").wantOut(t, "the cluster has no problems")

	of := func(key *apiv1.Key) *apiv1.Finding { return &apiv1.Finding{Object: key, Severity: "critical"} }
	status.Problems = []*apiv1.Problem{
		{Finding: of(&apiv1.Key{Kind: "Machine", Name: "m1"}), Silenced: true}, {Finding: of(&apiv1.Key{Kind: "Machine", Name: "m2"})},
	}
	f.run(t, "why").wantOut(t, "about machine/m2")
	f.run(t, "why", "shop").wantOut(t, "shop has no problems")

	app := status.Objects[0].Object
	status.Problems[1].Effects = []*apiv1.Problem{{Finding: of(app.Key)}}
	f.run(t, "why", "shop").wantOut(t, "about deployment/shop/web")

	app.Verdict = "blocked"
	f.run(t, "why", "shop").wantErr(t, exit.Blocked)
	f.run(t, "status", "shop").wantErr(t, exit.Blocked)
}

func TestApplyNamesURLsBesideItsOutput(t *testing.T) {
	f, _ := servingShop()
	f.apply = func(*apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) { return &apiv1.ApplyResponse{}, nil }
	const file = "{kind: Deployment, namespace: shop, name: web, spec: {containers: {app: {image: 'web:1'}}}}"

	got := execute(t, f.serve(t), typed{args: []string{"apply", "-f", "-"}, in: strings.NewReader(file)})
	got.wantErr(t, exit.OK, "deployment/shop/web is at https://shop.test/")
}

func TestTheFirstStartOfAnAppIsNoProblem(t *testing.T) {
	f, status := servingShop()
	status.Apps[0].State = "starting"
	status.Problems = []*apiv1.Problem{{Finding: &apiv1.Finding{CauseId: "deployment/shop/web:HeldUp", Severity: "critical"}}}
	if got := f.run(t, "apps"); !strings.HasPrefix(got.out, "APP") {
		t.Errorf("a new app raises an alarm:\n%s", got.out)
	}

	status.View = &apiv1.View{TimeMs: time.Hour.Milliseconds()}
	f.run(t, "apps").wantOut(t, "1 problem")
}

func TestAppsNamesTheWholeCause(t *testing.T) {
	f, status := servingShop()
	for _, start := range []string{"the probe fails:", "the probe fails in"} {
		found := &apiv1.Finding{Object: web(), Severity: "critical", Rule: start + " a loop", Headline: start, Detail: "a loop; logs:\nx"}
		status.Problems = []*apiv1.Problem{{Finding: found}}
		f.run(t, "apps").wantOut(t, start+" a loop\n")
		f.run(t, "status").wantOut(t, start+"\n")
	}
}

func TestAppsPrintsNamesThatWorkUnderADefaultNamespace(t *testing.T) {
	f, status := servingShop()
	status.Apps[0].Object.Key.Namespace = api.DefaultNamespace
	home := t.TempDir()
	f.inContext(t, home, "", "context use local -n shop").wantOut(t)
	f.inContext(t, home, "", "apps -A").wantOut(t, "default/web")
}

func TestAForkShowsItsSourceItsExitsAndItsEnd(t *testing.T) {
	f, status := servingShop()
	status.Apps[0].Fork = &apiv1.ForkInfo{Source: "live", Allow: []string{"project/mail"}, EndsMs: time.Now().AddDate(9, 0, 0).UnixMilli()}

	for _, line := range []string{"apps", "status shop", "why shop"} {
		f.run(t, strings.Fields(line)...).wantOut(t, "shop is a fork of live;", "and project/mail;", "it is deleted with its data in ")
	}
}
