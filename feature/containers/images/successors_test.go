package images

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// withPod is a cluster of the machines a to h, with a pod on a that uses all volumes.
type withPod struct {
	cluster
	fake *kindtest.Cluster
	pod  *lifecycle.Object
}

func (c withPod) Users(api.Key) []*lifecycle.Object { return []*lifecycle.Object{c.pod} }

func machineNames() []string { return strings.Split("abcdefgh", "") }

// newWithPod returns a cluster in which b, c and d have a label, and d is drained.
func newWithPod(spec api.Fields) withPod {
	fake := kindtest.NewCluster()
	fake.All = nil
	for _, name := range machineNames() {
		fields := api.Fields{}
		if strings.Contains("bcd", name) {
			fields["spec.labels.disk"] = `"ssd"`
		}
		if name == "d" {
			fields["lifecycle.target"] = api.Str(api.TargetDrained)
		}
		fake.All = append(fake.All, kindtest.Machine(name, fields))
	}

	o := &lifecycle.Object{
		Key: api.Key{Kind: "Pod", Namespace: api.DefaultNamespace, Name: "web"}, ID: "web-id",
		Fields: api.Fields{"spec.restart": `"always"`, "spec.containers.app.image": `"web:1"`},
		Results: map[string]lifecycle.Result{
			"schedule": {Outputs: lifecycle.Outputs{"status.machine": `"a"`}},
			"image":    {Outputs: lifecycle.Outputs{"status.images.app": `"sha256:1"`, "status.resolved.app": `"web:1"`}},
		},
	}
	maps.Copy(o.Fields, spec)
	fake.All = append(fake.All, o)
	return withPod{fake, fake, o}
}

// standingBy returns the machines that want the pod's image.
func (c withPod) standingBy() (names string) {
	for _, name := range machineNames() {
		for _, key := range urgentPods(c, name) {
			if slices.Equal(standbyImages(c, key, name), []string{"web:1@sha256:1"}) {
				names += name
			}
		}
	}
	return names
}

func TestOnlyMachinesThatMayTakeAnUrgentPodStandBy(t *testing.T) {
	for name, c := range map[string]struct {
		spec api.Fields
		want string
	}{
		"a short grace":     {api.Fields{"spec.grace": `"9s"`}, "bc"},
		"a failover":        {api.Fields{"spec.onLoss": `"failover"`}, "bc"},
		"the default grace": {nil, ""},
		"a longer grace":    {api.Fields{"spec.grace": `"10s"`}, ""},
		"it waits":          {api.Fields{"spec.grace": `"1s"`, "spec.onLoss": `"wait"`}, ""},
		"it is stopped":     {api.Fields{"spec.grace": `"1s"`, "lifecycle.target": api.Str(api.TargetStopped)}, ""},
	} {
		cluster := newWithPod(c.spec)
		cluster.pod.Fields["spec.require.disk"] = `"ssd"`
		if got := cluster.standingBy(); got != c.want {
			t.Errorf("%s: %q stand by, want %q", name, got, c.want)
		}
	}
}

func TestTheSchedulersFirstChoicesStandBy(t *testing.T) {
	c := newWithPod(api.Fields{"spec.grace": `"1s"`})
	for _, busy := range []string{"b", "e", "g"} {
		c.fake.Reservations[busy] = lifecycle.Reservation{CPU: 500}
	}
	if got := c.standingBy(); got != "cfh" {
		t.Errorf("%q stand by, want the emptiest: cfh", got)
	}

	clear(c.fake.Reservations)
	first := sched.Executor(c.pod.ID, strings.Split("bcefgh", "")) // the tie-break among equal machines
	if got := c.standingBy(); len(got) != successors || !strings.Contains(got, first) {
		t.Errorf("%q stand by, want %d with %s", got, successors, first)
	}
}

func TestTheMachinesOfTheCopiesStandByIfAVolumeFailsOver(t *testing.T) {
	for leased, want := range map[string]string{"true": "eg", "false": ""} {
		c := newWithPod(api.Fields{"spec.grace": `"1s"`, "spec.containers.app.mounts.data.volume": `"data"`})
		c.fake.All = append(c.fake.All, &lifecycle.Object{
			Key: api.Key{Kind: "Volume", Namespace: api.DefaultNamespace, Name: "data"}, Fields: api.Fields{"spec.copies": "2"},
			Results: map[string]lifecycle.Result{"hold": {Outputs: lifecycle.Outputs{
				"status.claims.a.term": "1", "status.claims.a.leased": leased, "status.copies": api.List("e", "g"),
			}}},
		})
		if got := c.standingBy(); got != want {
			t.Errorf("leased is %s: %q stand by, want %q", leased, got, want)
		}
	}
}
