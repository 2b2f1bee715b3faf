package pod

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

func TestAPodAvoidsAPeerThatWouldIgnoreItsFields(t *testing.T) {
	c, in := kindtest.NewCluster(), kindtest.Inputs(nil)
	for _, m := range c.All {
		m.Results["inventory"].Outputs["status.version"] = `"0.4.0"`
		m.Results["inventory"].Outputs[level.Field] = api.Int(level.Floor)
	}
	spec := api.Fields{"spec.containers.app.image": `"a"`}
	c.All = append(c.All, &lifecycle.Object{Key: in.Key, ID: in.ID, Fields: spec})
	if _, err := schedule(c, in); err != nil {
		t.Fatalf("without a new field: %v", err)
	}

	spec[FieldMetadata] = "true"
	_, err := schedule(c, in)
	const tooOld = "has a peer that is too old for spec.network.metadata"
	if e := kindtest.Failure(t, err); e.Message != "no machine fits: a "+tooOld+"; b "+tooOld {
		t.Errorf("got %s: %s", e.Code, e.Message)
	}
	if home, _ := (Pods{}).Fit(c, c.All[len(c.All)-1:], volume.Wish{}); home != "" {
		t.Errorf("its volume goes to %s, where the pod can't run", home)
	}

	c.All[1].Results["inventory"].Outputs[level.Field] = api.Int(level.Latest())
	if out, err := schedule(c, in); err != nil || out.String("status.machine") != "b" {
		t.Errorf("after the upgrade of b: %v, %v", out, err)
	}
}

func TestNoPodGoesToAPeerBelowTheFloor(t *testing.T) {
	c, in := kindtest.NewCluster(), kindtest.Inputs(nil)
	for _, m := range c.All {
		m.Results["inventory"].Outputs["status.version"] = `"0.3.0"`
	}
	c.All = append(c.All, &lifecycle.Object{Key: in.Key, ID: in.ID, Fields: api.Fields{"spec.containers.app.image": `"a"`}})

	_, err := schedule(c, in)
	const tooOld = "has a peer that is older than 0.4.0"
	if e := kindtest.Failure(t, err); e.Message != "no machine fits: a "+tooOld+"; b "+tooOld {
		t.Errorf("got %s: %s", e.Code, e.Message)
	}
}

func TestAReferenceInACommandAvoidsAPeerThatWouldPassItOnAsText(t *testing.T) {
	old := api.Fields{"status.version": `"0.4.0"`, level.Field: api.Int(level.Privacy - 1)}
	for path, want := range map[string]bool{"args": true, "probes.readiness.exec": true, "preStop.a.command": true, "env.A": false} {
		spec := api.Fields{"spec.containers.app." + path: api.List("-p${secret/db:password}")}
		if got := unknownField(spec, old) != ""; got != want {
			t.Errorf("%s: the old peer is avoided: %t, want %t", path, got, want)
		}
	}
}

func TestARangeSparesThePortsOfTheCluster(t *testing.T) {
	ports := HostPorts(api.Fields{FieldPortRanges: api.List("51819-51821:1001-1003")})
	if len(ports) != 2 || ports[0].Host != 51819 || ports[1].Host != 51821 || ports[1].Pod != 1003 {
		t.Errorf("got %v", ports)
	}
}
