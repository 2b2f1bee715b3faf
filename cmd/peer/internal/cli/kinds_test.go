package cli

import (
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/exit"
)

// knowsWebsites returns a peer with a custom kind and one object of it.
func knowsWebsites() *fake {
	return &fake{get: func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		out := &apiv1.GetResponse{}
		switch r.GetKind() {
		case "Kind":
			out.Objects = []*apiv1.Object{{Key: &apiv1.Key{Kind: "Kind", Name: "website"}, Fields: api.Fields{
				"spec.doc": `"A website."`, "spec.columns": `["spec.pods","status.loops.website.ready"]`,
				`spec.fields."spec.pods".type`: `"integer"`, `spec.fields."spec.pods".default`: "1", `spec.fields."spec.pods".doc`: `"How many pods serve it."`,
				`spec.fields."status.loops.website.ready".type`: `"integer"`, `spec.fields."status.loops.website.ready".doc`: `"How many serve."`,
			}}}
		case "Website":
			out.Objects = []*apiv1.Object{{
				Key: &apiv1.Key{Kind: "Website", Namespace: "default", Name: "front"}, Rev: "1", Phase: "ready", Verdict: "converged",
				Status: api.Fields{"status.loops.website.ready": "1"},
			}}
		}
		return out, nil
	}}
}

// Commands learn custom kinds from the peer: names and plurals, fields with their places in files, columns, and
// suggestions for misspelt words.
func TestOwnKinds(t *testing.T) {
	knowsWebsites().run(t, "get", "websites").wantOut(t, "OBJECT", "PODS", "READY", "website/front", "ready", "1", "1")
	knowsWebsites().run(t, "get", "WEBSITE/front", "-o", "name").wantOut(t, "website/front")
	knowsWebsites().run(t, "get", "websits", "front").wantErr(t, exit.Error, `unknown kind "websits"`, "did you mean Website?")
	knowsWebsites().run(t, "explain", "website.spec.pods").wantOut(t, "How many pods serve it.", "default:", "1", "owner:", "people")
	f := knowsWebsites()
	var got []*apiv1.Edit
	f.apply = func(r *apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
		got = r.GetEdits()
		return &apiv1.ApplyResponse{}, nil
	}
	site := "kind: website\nname: front\nspec: {pods: 3}\n"
	apply := func(text string) outcome {
		return execute(t, f.serve(t), typed{args: []string{"apply", "-f", "-"}, in: strings.NewReader(text)})
	}
	apply(site).wantOut(t)
	if len(got) != 1 || got[0].GetKey().GetKind() != "Website" || got[0].GetFields()["spec.pods"] != "3" {
		t.Errorf("applied %v", got)
	}
	apply(strings.Replace(site, "pods:", "pod:", 1)).wantErr(t, exit.Error, "spec.pod: unknown field; did you mean pods?", "^")
}

// The meaning of a field is known without a peer. The peer adds which steps read and write the field, even if
// no table has it.
func TestExplainTellsWhoUsesAField(t *testing.T) {
	f := &fake{explain: func(r *apiv1.ExplainRequest) (*apiv1.ExplainResponse, error) {
		if r.GetKind() != "Pod" {
			return nil, unknown()
		}
		return &apiv1.ExplainResponse{Readers: []string{"admit", "audit:check"}, Loop: "scheduler", Step: "schedule", Entries: 60}, nil
	}}
	o := f.run(t, "explain", "pod.status.machine")
	o.wantOut(t, "The machine on which the pod is placed.")
	o.wantOut(t, "written by step schedule of loop scheduler, which may write 60 log entries for one object in a burst\nread by admit, audit:check\n")
	f.run(t, "explain", "pod.status.loops.audit").wantOut(t, "pod.status.loops.audit\n\nwritten by step schedule")
	(&fake{}).run(t, "explain", "pod.status.machine").wantOut(t, "owner:  loop scheduler")
	(&fake{}).run(t, "explain", "pod.status.nothing").wantErr(t, exit.Error, "unknown field")
}

// People write deployments more often than pods, so `peer why web` works for both.
func TestANameAloneMeansAPodOrDeployment(t *testing.T) {
	for _, c := range []struct {
		exist []string
		given string
		want  string
	}{
		{[]string{"Deployment"}, "web", "deployment/web"},
		{[]string{"Deployment"}, "pod/web", "pod/web"},
		{[]string{"Deployment", "Pod"}, "web", "pod/web"},
		{nil, "web", "pod/web"},
	} {
		var got string
		f := &fake{
			get: func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
				if !slices.Contains(c.exist, r.GetKind()) {
					return &apiv1.GetResponse{}, nil
				}
				return &apiv1.GetResponse{Objects: []*apiv1.Object{{Key: &apiv1.Key{Kind: r.GetKind(), Namespace: "default", Name: "web"}}}}, nil
			},
			why: func(r *apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
				got = client.KeyOf(r.GetKey()).String()
				return &apiv1.WhyResponse{}, nil
			},
		}
		if f.run(t, "why", c.given); got != c.want {
			t.Errorf("why %s with %v asks for %s, want %s", c.given, c.exist, got, c.want)
		}
	}
}

// In NAMESPACE/NAME, the mistake is the name if the namespace has objects, and else the first word.
func TestMisspeltNameInANamespace(t *testing.T) {
	f := &fake{get: func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		out := &apiv1.GetResponse{}
		if r.GetNamespace() == "shop" && r.GetName() == "" {
			for _, key := range []*apiv1.Key{{Kind: "Deployment", Name: "web"}, {Kind: "Config", Name: "wbe"}} {
				key.Namespace = "shop"
				out.Objects = append(out.Objects, &apiv1.Object{Key: key})
			}
		}
		return out, nil
	}}
	for _, command := range []string{"logs", "why", "restart"} {
		f.run(t, command, "shop/wbe").wantErr(t, exit.Error, `the namespace shop has no pod, deployment or job "wbe"; did you mean web?`)
		f.run(t, command, "shop/other").wantErr(t, exit.Error, "`peer get -n shop`")
		f.run(t, command, "deplyoment/web").wantErr(t, exit.Error, `unknown kind "deplyoment"`, "did you mean Deployment?")
	}
}
