package compose

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// beside is a cluster in which the project q has one deployment, whose pod is on a machine.
type beside struct {
	running
	spec    api.Fields
	machine string
}

func (c beside) Get(ctx context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	key := api.Key{Kind: "Deployment", Namespace: "q", Name: "other"}
	switch {
	case r.GetKind() == "Deployment" && r.GetNamespace() == "":
		return &apiv1.GetResponse{Objects: []*apiv1.Object{{Key: client.KeyTo(key), Fields: c.spec}}}, nil
	case r.GetKind() == "Pod" && r.GetNamespace() == "q":
		return &apiv1.GetResponse{Objects: []*apiv1.Object{{
			Fields: api.Fields{"spec.parent.object": api.Str(key.String())}, Status: api.Fields{"status.machine": api.Str(c.machine)},
		}}}, nil
	}
	return c.running.Get(ctx, r)
}

func TestProjectsThatShareAPathRunTogether(t *testing.T) {
	for name, c := range map[string]struct {
		own, other, on string // the other one runs on m3
		want, remark   string
	}{
		"a writer joins a writer":       {own: "/srv:/a", other: "/srv/sub", want: "m3", remark: "a, q/other share"},
		"a reader joins a writer":       {own: "/srv/sub:/a:ro", other: "/srv", on: "m1", want: "m3"},
		"a new writer joins a reader":   {own: "/srv:/a", other: "/srv:ro", want: "m3"},
		"a reader moves no writer":      {own: "/srv:/a", other: "/srv:ro", on: "m1", want: "m1", remark: "deploy its project again"},
		"writers stay with their files": {own: "/srv:/a", other: "/srv", on: "m1", remark: "are on m1 and m3"},
		"readers are free":              {own: "/srv:/a:ro", other: "/srv:ro"},
		"a monitor draws nobody":        {own: "/srv:/a", other: "/:ro"},
		"nor does it follow":            {own: "/:/a:ro", other: "/srv"},
	} {
		source, readOnly := strings.CutSuffix(c.other, ":ro")
		spec := api.Fields{app + "mounts.m.machine": api.Str(source), app + "mounts.m.readonly": api.Bool(readOnly)}
		in := beside{running{cluster{}, map[string]string{"a": c.on}}, spec, "m3"}
		p, err := read(t, fmt.Sprintf(`a: {image: a, volumes: [%q]}`, c.own), Options{Cluster: in})
		if err != nil {
			t.Fatal(name, err)
		}

		got, remarks := p.Objects[deploymentKey("a")].String(fieldHostname), fmt.Sprint(p.Notes, p.Omitted)
		if got != c.want || !strings.Contains(remarks, c.remark) {
			t.Errorf("%s: got %q with %s, want %q with %q", name, got, remarks, c.want, c.remark)
		}
	}
}

func TestTheRunsOfAJobWriteOnOneMachine(t *testing.T) {
	p, err := read(t, `a: {image: a, x-schedule: "0 3 * * *", volumes: ["/srv/dumps:/a"]}`, Options{Cluster: cluster{}})
	if err != nil {
		t.Fatal(err)
	}
	if job := p.Objects[api.Key{Kind: "Job", Namespace: "p", Name: "a"}]; !job.Has(fieldHostname) {
		t.Errorf("the job runs on any machine: %v", job)
	}
}
