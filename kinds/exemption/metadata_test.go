package exemption

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func TestOnlyEarlierWorkloadsAndProjectsStayOpen(t *testing.T) {
	object := func(kind, namespace, name string, f api.Fields) *lifecycle.Object {
		return &lifecycle.Object{Key: api.Key{Kind: kind, Namespace: namespace, Name: name}, Fields: f}
	}
	childOf := func(parent string) api.Fields { return api.Fields{"spec.parent.object": api.Str(parent)} }
	oneOff := api.Fields{api.OneOffPath: api.Str("m1")}

	c := kindtest.NewCluster()
	c.All = append(c.All, object("Deployment", "shop", "web", nil), object("Job", "default", "nightly", nil))
	c.All = append(c.All, object("Pod", "shop", "bare", nil))
	for key, fields := range Needed(c, []Topic{openProject(), metadata()}) {
		c.All = append(c.All, &lifecycle.Object{Key: key, Fields: fields})
	}

	for pod, want := range map[*lifecycle.Object]bool{
		object("Pod", "shop", "web-1", childOf("deployment/shop/web")): true,
		object("Pod", "default", "nightly-1", childOf("job/nightly")):  true,
		object("Pod", "shop", "bare", nil):                             true,
		object("Pod", "shop", "web-run", oneOff):                       true,
		object("Pod", "shop", "new-1", childOf("deployment/shop/new")): false,
		object("Pod", "blog", "web-1", childOf("deployment/blog/web")): false,
		object("Pod", "blog", "web-run", oneOff):                       false,
	} {
		if got := KeepsMetadata(c, pod); got != want {
			t.Errorf("%s keeps the metadata addresses: %t, want %t", pod.Key, got, want)
		}
		if got, want := IsOpenProject(c, pod.Key.Namespace), pod.Key.Namespace != "blog"; got != want {
			t.Errorf("the project of %s is open: %t, want %t", pod.Key, got, want)
		}
	}
}
