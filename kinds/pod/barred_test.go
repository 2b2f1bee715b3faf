package pod

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

func TestOnlyManagersRunPodsThatWrite(t *testing.T) {
	for role, want := range map[string]string{AccessViewer: "a", AccessClusterViewer: "a", AccessOperator: "b", AccessClusterAdmin: "b"} {
		c, in := kindtest.NewCluster(), kindtest.Inputs(nil)
		in.Previous = api.Fields{"status.machine": `"a"`}
		o := &lifecycle.Object{Key: in.Key, Fields: api.Fields{FieldAccess: api.Str(role)}}
		o.Results = map[string]lifecycle.Result{"schedule": {Outputs: in.Previous}}
		c.All, c.Dead["a"] = append(c.All, o), lifecycle.Member{Alive: true, Untrusted: true}

		if standing := derive(o, c).Standing; (standing == StandingBarred) != (want == "b") {
			t.Errorf("%s: the member is %s", role, standing)
		}
		if out, err := schedule(c, in); err != nil || out.String("status.machine") != want {
			t.Errorf("%s: %v, %v", role, out, err)
		}
		if home, _ := (Pods{}).Fit(c, []*lifecycle.Object{o}, volume.Wish{Home: "a"}); home != want {
			t.Errorf("%s: its volume goes to %q", role, home)
		}
	}
}

func TestTheCodeOfARefusalByTheNamespace(t *testing.T) {
	for want, spec := range map[string]api.Fields{
		api.NoMachineAllowed: {api.Child("spec.require", "node.hostname"): `"a"`},
		api.NoMachineFits:    {"spec.containers.app.resources.cpu": `"9"`},
	} {
		c, in := kindtest.NewCluster(), kindtest.Inputs(spec)
		c.Dead["a"] = lifecycle.Member{Alive: true, Untrusted: true}
		c.All = append(c.All, &lifecycle.Object{Key: in.Key, Fields: spec},
			&lifecycle.Object{Key: api.Key{Kind: selector.NamespaceKind, Name: "default"}, Fields: api.Fields{selector.FieldManagersOnly: "true"}})

		_, err := schedule(c, in)
		const reason = "a is ruled out by namespace/default, whose spec.machines allows only managers"
		if e := kindtest.Failure(t, err); e.Code != want || !strings.Contains(e.Message, reason) {
			t.Errorf("%s: %s; want %s", e.Code, e.Message, want)
		}
	}
}
