package shutdown

import (
	"reflect"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

func TestDependantsHaveNoCycle(t *testing.T) {
	objects := map[string]*lifecycle.Object{}
	add := func(kind, name string, f api.Fields) *lifecycle.Object {
		o := &lifecycle.Object{Key: api.Key{Kind: kind, Namespace: "default", Name: name}, ID: name, Fields: f}
		objects[o.Key.String()] = o
		return o
	}
	add("Deployment", "db", nil)
	add("Service", "cache", api.Fields{"spec.select.app": `"redis"`})
	pods := []*lifecycle.Object{
		add("Pod", "db-0", api.Fields{"spec.parent.object": `"deployment/db"`}),
		add("Pod", "redis", api.Fields{"spec.labels.app": `"redis"`}),
		add("Pod", "a", api.Fields{"spec.dependsOn": api.List("pod/b", "deployment/db", "pod/gone")}),
		add("Pod", "b", api.Fields{"spec.bindsTo": api.List("pod/a", "pod/b", "service/cache")}),
		add("Pod", "front", api.Fields{"spec.dependsOn": api.List("pod/a")}),
	}

	got := dependantsAmong(pods, func(name string) (*lifecycle.Object, bool) { return objects[name], objects[name] != nil })
	if want := (dependants{"db-0": {"a"}, "redis": {"b"}, "a": {"front"}}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
