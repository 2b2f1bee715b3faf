package engine

import (
	"reflect"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// cluster holds objects by key.
type cluster map[string]*lifecycle.Object

func (c cluster) add(kind, name, machine string, f api.Fields) *lifecycle.Object {
	o := &lifecycle.Object{Key: api.Key{Kind: kind, Namespace: "default", Name: name}, Fields: f}
	o.Results = map[string]lifecycle.Result{"container": {Phase: lifecycle.PhaseDone, Executor: machine}}
	c[o.Key.String()] = o
	return o
}

func (c cluster) find(name string) (*lifecycle.Object, bool) { return c[name], c[name] != nil }

func (c cluster) want(t *testing.T, pods []*lifecycle.Object, want map[string][]string) {
	t.Helper()
	order, got := stopOrderAmong(pods, c.find), map[string][]string{}
	for _, p := range pods {
		for other := range order.Before(p) {
			got[p.Key.Name] = append(got[p.Key.Name], other.Key.Name)
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the pods wait for %v, want %v", got, want)
	}
}

func TestPodsWaitForTheirUsersExceptInACycle(t *testing.T) {
	c := cluster{}
	c.add("Deployment", "db", "", nil)
	c.add("Service", "cache", "", api.Fields{"spec.select.app": `"redis"`})
	c.want(t, []*lifecycle.Object{
		c.add("Pod", "db-0", "m1", api.Fields{"spec.parent.object": `"deployment/db"`}),
		c.add("Pod", "db-1", "m2", api.Fields{"spec.parent.object": `"deployment/db"`}),
		c.add("Pod", "redis", "m1", api.Fields{"spec.labels.app": `"redis"`}),
		c.add("Pod", "a", "m1", api.Fields{"spec.dependsOn": api.List("pod/b", "deployment/db", "pod/gone")}),
		c.add("Pod", "b", "m1", api.Fields{"spec.bindsTo": api.List("pod/a", "pod/b", "service/cache")}),
		c.add("Pod", "front", "m1", api.Fields{"spec.dependsOn": api.List("pod/a")}),
	}, map[string][]string{"db-0": {"a"}, "db-1": {"a"}, "redis": {"b"}, "a": {"front"}})
}

func TestAgentsEndLastUnlessTheyRequireOthers(t *testing.T) {
	c := cluster{}
	c.want(t, []*lifecycle.Object{
		c.add("Pod", "logs", "m1", api.Fields{pod.FieldMachine: `"m1"`}),
		c.add("Pod", "proxy", "m1", api.Fields{pod.FieldMachine: `"m1"`}),
		c.add("Pod", "exporter", "m1", api.Fields{pod.FieldMachine: `"m1"`, "spec.dependsOn": api.List("pod/db")}),
		c.add("Pod", "db", "m1", nil),
		c.add("Pod", "elsewhere", "m2", nil),
	}, map[string][]string{"logs": {"exporter", "db"}, "proxy": {"exporter", "db"}, "db": {"exporter"}})
}

func TestPatienceAddsUpAlongTheLongestChain(t *testing.T) {
	c := cluster{}
	user := func(name, required, grace string) *lifecycle.Object {
		return c.add("Pod", name, "m1", api.Fields{"spec.dependsOn": api.List(required), "spec.stop.grace": api.Str(grace)})
	}
	db := c.add("Pod", "db", "m1", nil)
	pods := []*lifecycle.Object{db, user("app", "pod/db", "10s"), user("front", "pod/app", "5s"), user("cron", "pod/db", "12s")}
	order := stopOrderAmong(pods, c.find)

	if got, want := order.Patience(db, time.Second), 32*time.Second; got != want {
		t.Errorf("the database waits for %v, want %v", got, want)
	}
}
