package auth

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
)

func TestTheFirstLinkTakesTheRightToChangeTheOtherNamespace(t *testing.T) {
	key := func(namespace, name string) api.Key {
		return api.Key{Kind: "Service", Namespace: namespace, Name: name}
	}
	linkTo := func(namespace string) api.Fields { return api.Fields{service.FieldLinks: api.List(namespace)} }
	c := kindtest.NewCluster()
	c.All = append(c.All, &lifecycle.Object{Key: key("wiki", "old"), Fields: linkTo("db/proxy")},
		&lifecycle.Object{Key: key("blog", "old"), Fields: linkTo("bank")})
	roles := []identity.Role{{Name: operator, Namespace: "wiki"}, {Name: operator, Namespace: "mail"}, {Name: viewer, Namespace: "bank"}}
	caller := Caller{Kind: User, User: identity.User{Roles: roles}, Users: &identity.Users{}}

	for other, allowed := range map[string]bool{"mail/proxy": true, "db/proxy": true, "db/db_default": false, "db": false, "bank": false} {
		fault := caller.mayLink(c, []peer.Edit{{Kind: peer.EditApply, Key: key("wiki", "new"), Fields: linkTo(other)}})
		if (fault == nil) != allowed {
			t.Errorf("a link to %s gets %v, want allowed: %v", other, fault, allowed)
		}
	}
}
