package auth

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/identity"
)

func podCaller(value string) Caller {
	return Caller{Kind: User, User: PodUser(api.Key{Kind: "Pod", Namespace: "shop", Name: "web"}, value)}
}

// The cluster has no users here.
func TestARefusedPodLearnsWhichAccessItNeeds(t *testing.T) {
	for need, enough := range map[Need]string{
		{Right: Read, Namespace: "shop"}:   "viewer",
		{Right: Change, Namespace: "shop"}: "operator",
		{Right: Reveal, Namespace: "shop"}: "operator",
		{Right: Read, Namespace: "blog"}:   "cluster-viewer",
		{Right: Change, Namespace: "blog"}: "cluster-admin",
		{Right: Grant, Namespace: "shop"}:  "cluster-admin",
		{Right: Privileged}:                "cluster-admin",
	} {
		if !podCaller(enough).Has(need) {
			t.Errorf("%s lacks %+v", enough, need)
		}

		refusal := podCaller("unknown").May(need)
		if refusal == nil {
			t.Fatalf("an unknown value has %+v", need)
		}
		if !strings.HasPrefix(refusal.Message, "pod/shop/web may not") || !strings.Contains(refusal.Message, "access: "+enough) {
			t.Errorf("%+v: got %v, want the advice %s", need, refusal, enough)
		}
	}
}

func TestOnlyAnAdminPodGrantsRoles(t *testing.T) {
	change := identity.UserChange{Name: "bob", AddRoles: []identity.Role{{Name: viewer, Namespace: "shop"}}}
	for value, want := range map[string]bool{"operator": false, "cluster-viewer": false, "cluster-admin": true} {
		if refusal := podCaller(value).MayChange(identity.User{}, change); (refusal == nil) != want {
			t.Errorf("%s: got %v", value, refusal)
		}
	}
}

func TestNoUserCanHaveTheNameOfAPod(t *testing.T) {
	if identity.CheckUserName(podCaller("viewer").User.Name) == nil {
		t.Error("the name is allowed")
	}
}
