package compose

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/pod"
)

func (cluster) Machines(context.Context, *apiv1.MachinesRequest) (*apiv1.MachinesResponse, error) {
	return &apiv1.MachinesResponse{Machines: []*apiv1.MachineInfo{
		{Name: "m1", Phase: "ready"}, {Name: "m2", Phase: "ready", Labels: map[string]string{"disk": "large"}}, {Name: "m3", Phase: "silent"},
	}}, nil
}

// running is a cluster in which the pods of some deployments are on machines.
type running struct {
	cluster
	on map[string]string
}

func (c running) Get(ctx context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	if r.GetKind() != "Pod" {
		return c.cluster.Get(ctx, r)
	}

	got := &apiv1.GetResponse{}
	for name, machine := range c.on {
		got.Objects = append(got.Objects, &apiv1.Object{
			Fields: api.Fields{"spec.parent.object": api.Str(deploymentKey(name).String())},
			Status: api.Fields{"status.machine": api.Str(machine)},
		})
	}
	return got, nil
}

func deploymentKey(name string) api.Key {
	return api.Key{Kind: "Deployment", Namespace: "p", Name: name}
}

func TestServicesThatShareAPathRunTogether(t *testing.T) {
	const large, onM1 = `, deploy: {placement: {constraints: [node.labels.disk == large]}}`,
		`, deploy: {placement: {constraints: [node.hostname == m1]}}`
	type hosts = map[string]string
	for name, c := range map[string]struct {
		a, b, more string // the mounts of two services, and settings of the second
		on         hosts
		want       string // their machines
		isSplit    bool
	}{
		"a reader follows the writer":       {a: "/srv:/a", b: "/srv:/b:ro", on: hosts{"a": "m3", "b": "m1"}, want: "m3 m3"},
		"also inside its path":              {a: "/srv:/a", b: "/srv/up:/b:ro", on: hosts{"a": "m1", "b": "m2"}, want: "m1 m1"},
		"also around it":                    {a: "/srv/up:/a", b: "/:/b:ro", on: hosts{"a": "m2"}, want: "m2 m2"},
		"a new writer joins":                {a: "/srv:/a", b: "/srv:/b", on: hosts{"b": "m1"}, want: "m1 m1"},
		"a label chooses for both":          {a: "/srv:/a", b: "/srv:/b", more: large, want: "m2 m2"},
		"and so does a name":                {a: "/srv:/a", b: "/srv:/b", more: onM1, want: "m1 m1"},
		"writers stay with their files":     {a: "/srv:/a", b: "/srv:/b", on: hosts{"a": "m1", "b": "m2"}, want: " ", isSplit: true},
		"a reader's name moves no writer":   {a: "/srv:/a", b: "/srv:/b:ro", more: onM1, on: hosts{"a": "m2"}, want: " m1", isSplit: true},
		"nor does its label":                {a: "/srv:/a", b: "/srv:/b:ro", more: large, on: hosts{"a": "m1"}, want: " ", isSplit: true},
		"replicas share too":                {a: "/a:/a", b: "/srv:/b", more: ", scale: 2", on: hosts{"b": "m1"}, want: " m1"},
		"readers are free":                  {a: "/srv:/a:ro", b: "/srv:/b:ro", want: " "},
		"so are paths that only look alike": {a: "/srv:/a", b: "/srv2:/b", want: " "},
		"and the time zone":                 {a: "/etc/localtime:/etc/localtime", b: "/etc/localtime:/etc/localtime", want: " "},
	} {
		services := fmt.Sprintf(`a: {image: a, volumes: [%q]}, b: {image: b, volumes: [%q]%s}`, c.a, c.b, c.more)
		p, err := read(t, services, Options{Cluster: running{cluster{}, c.on}})
		if err != nil {
			t.Fatal(name, err)
		}
		got := p.Objects[deploymentKey("a")].String(fieldHostname) + " " + p.Objects[deploymentKey("b")].String(fieldHostname)
		if got != c.want || (len(p.Omitted) > 0) != c.isSplit {
			t.Errorf("%s: got %q and the omissions %q, want %q", name, got, p.Omitted, c.want)
		}
	}
}

func TestAStoppedOrLeftOutWriterKeepsItsMachine(t *testing.T) {
	const services = `a: {image: a, volumes: ["/srv:/a"]}, b: {image: b, volumes: ["/srv:/b:ro"]}`
	c := cluster{}
	first, _ := c.plan(t, services, Options{Cluster: running{c, map[string]string{"a": "m3"}}})
	maps.Copy(c, first.Objects)

	for _, without := range [][]string{nil, {"a"}} {
		p, _ := c.plan(t, services, Options{Cluster: c, Without: without})
		if got := p.Objects[deploymentKey("b")].String(fieldHostname); got != "m3" {
			t.Errorf("without %v, the reader runs on %q, want m3", without, got)
		}
		if got := pod.TiedBy(p.Objects[deploymentKey("b")]); len(got) != 1 {
			t.Errorf("without %v, the reader is tied by %q, and so would hold up a drain", without, got)
		}
	}
}

func TestADeletedProjectReturnsToTheMachineOfItsPath(t *testing.T) {
	const services = `a: {image: a, volumes: ["/srv:/a"]}, b: {image: b, volumes: ["/srv:/b:ro"]}`
	c := cluster{}
	first, _ := c.plan(t, services, Options{Cluster: running{c, map[string]string{"a": "m3"}}})

	p, _ := c.plan(t, services, Options{Cluster: afterDeletion{first.Objects}})
	if got := p.Objects[deploymentKey("a")].String(fieldHostname); got != "m3" {
		t.Errorf("the writer runs on %q, want m3", got)
	}
}

// mounted returns the volume and the subpath of a service's mount at /m.
func mounted(p *Project, service string) string {
	f := p.Objects[deploymentKey(service)]
	return strings.TrimSuffix(f.String(app+"mounts.m.volume")+"/"+f.String(app+"mounts.m.subpath"), "/")
}

func TestADirectoryInsideAnotherIsAPartOfIt(t *testing.T) {
	for name, c := range map[string]struct {
		outer, inner, existing string
		want                   string
		isSplit                bool
	}{
		"both write":                {outer: "./data:/m", inner: "./data/up/loads:/m", want: "data data/up/loads"},
		"the inner one reads":       {outer: "./data:/m", inner: "./data/up:/m:ro", want: "data data/up"},
		"the outer one reads":       {outer: "./data:/m:ro", inner: "./data/up:/m", want: "data data/up"},
		"the outer one is gone":     {outer: "./other:/m", inner: "./data/up:/m", existing: "data", want: "other data/up"},
		"the inner one has data":    {outer: "./data:/m", inner: "./data/up:/m", existing: "data-up", want: "data data-up", isSplit: true},
		"a new one lies around all": {outer: "./data:/m", inner: "./data/up/x:/m", existing: "data-up", want: "data data-up/x", isSplit: true},
		"the names only look alike": {outer: "./data:/m", inner: "./data2:/m", want: "data data2"},
	} {
		in := cluster{{Kind: "Volume", Namespace: "p", Name: c.existing}: {"spec.type": api.Str("directory")}}
		if c.isSplit { // the outer mount is not new
			in.applyAll(t, `a: {image: a, volumes: ["./data:/m", "./data/up:/m/up"]}`)
		}
		services := fmt.Sprintf(`a: {image: a, volumes: [%q]}, b: {image: b, volumes: [%q]}`, c.outer, c.inner)
		for range 2 {
			p, _ := in.plan(t, services, Options{Cluster: in})
			if got := mounted(p, "a") + " " + mounted(p, "b"); got != c.want || (len(p.Omitted) > 0) != c.isSplit {
				t.Errorf("%s: got %q and the omissions %q, want %q", name, got, p.Omitted, c.want)
			}
			maps.Copy(in, p.Objects)
		}
	}
}

func TestAnAddedMountAroundAVolumeDoesNotBeginEmpty(t *testing.T) {
	const writer = `a: {image: a, volumes: ["./data/up:/m"]}`
	c := cluster{}
	c.applyAll(t, writer)

	_, err := read(t, writer+`, b: {image: b, volumes: ["./data:/d"]}`, Options{Cluster: c})
	if err == nil || !strings.Contains(err.Error(), "also mount ./data/up:/d/up") {
		t.Errorf("got %v, want a refusal that names the missing mount", err)
	}
	c.applyAll(t, writer+`, b: {image: b, volumes: ["./data:/d", "./data/up:/d/up"]}`)
}

func TestALocalFileDoesNotEndAPartOfAVolume(t *testing.T) {
	const file = `services: {a: {image: a, volumes: ["./data:/m"]}, b: {image: b, volumes: ["./data/up:/m:ro"]}}`
	c := cluster{}
	c.mustDeploy(t, file, ci)
	c.mustDeploy(t, file, checkout{files: map[string]string{"data/up/local": "x"}})
	if got := mounted(&Project{Objects: c}, "b"); got != "data/up" {
		t.Errorf("the reader mounts %q, want data/up", got)
	}
}
