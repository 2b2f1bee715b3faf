package server_test

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// withFork returns a machine with the project shop and its fork pr. The pod own of each is blocked.
func withFork(t *testing.T) *machine {
	m := newMachine(t)
	m.admin.apply(workload("Pod shop/own", "env: {A: '${config/missing:a}'}"), workload("Pod shop/runs", ""))
	_, err := m.admin.Fork(t.Context(), &apiv1.ForkRequest{
		Source: "shop", Name: "pr", Allow: []string{"project/mail"}, LifetimeMs: new(int64(3600e3)),
	})
	must(t, err)
	m.rest()
	return m
}

func TestAlertsHearOfNoForkButOfALaterProjectWithItsName(t *testing.T) {
	m := withFork(t)
	hears := func(when string, want bool) {
		t.Helper()
		survey, err := server.Survey(t.Context(), m.server, "")
		must(t, err)
		if text := fmt.Sprintf("%+v", survey.Problems); !strings.Contains(text, "pod/shop/own") || strings.Contains(text, "pod/pr/") != want {
			t.Errorf("%s, the survey has %s; want that of pr: %t", when, text, want)
		}
	}
	hears("beside the fork", false)

	deletion := m.request(workload("Pod pr/own", ""), workload("Pod pr/runs", ""))
	for _, e := range deletion.GetEdits() {
		e.Kind, e.Fields = apiv1.EditKind_EDIT_KIND_DELETE, nil
	}
	m.admin.write(deletion)
	hears("after its end", false)
	must(t, m.rig.Driver.Query(t.Context(), func(c *peer.Core) {
		if fork.Is(c.Cluster(nil), "pr") || !sources.ForkMembership(c.Incarnations)(api.Key{Kind: "Pod", Namespace: "pr", Name: "own"}) {
			t.Error("the fork should be gone, and its deleted pod should still count as a part of it")
		}
	}))

	m.admin.fork(&apiv1.ForkRequest{Name: "pr", Lift: true})
	m.admin.apply(workload("Pod pr/own", "env: {A: '${config/missing:a}'}"))
	hears("after the name is used again", true)
}

func TestANarrowUserSeesTheSourceAndTheEndOfAFork(t *testing.T) {
	bob := withFork(t).operator("pr")
	if got := bob.apps(nil)["runs"].GetFork(); got.GetSource() != "shop" || got.GetEndsMs() == 0 || len(got.GetAllow()) != 1 {
		t.Errorf("the app has the fork %v, want one of shop with an end and an exit", got)
	}

	why, err := bob.Why(t.Context(), &apiv1.WhyRequest{Key: keyTo(fork.Key("pr"))})
	must(t, err)
	if want := "it is a fork of shop; its pods reach only each other, and project/mail; it"; !strings.Contains(why.GetDescription(), want) {
		t.Errorf("got %q, want %q", why.GetDescription(), want)
	}
}

func TestAForkIsNoWeakPoint(t *testing.T) {
	got, err := withFork(t).admin.PlanLoss(t.Context(), &apiv1.PlanLossRequest{Lose: []string{"m1"}})
	must(t, err)
	if text := got.String(); !strings.Contains(text, "fork pr") || strings.Contains(text, `"pr"`) || !strings.Contains(text, `"shop"`) {
		t.Errorf("got %s, want the pods of shop, and one statement for the fork", text)
	}
}
