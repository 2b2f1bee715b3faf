package server

import (
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

func TestAProjectGetsOnlyItsEvents(t *testing.T) {
	req := &apiv1.EventsRequest{Key: &apiv1.Key{Namespace: "shop"}}
	for namespace, want := range map[string]bool{"shop": true, "blog": false, "": false} {
		e := &apiv1.Event{Key: &apiv1.Key{Namespace: namespace, Name: "web"}}
		if got := wanted(e, req, api.Authors{}); got != want {
			t.Errorf("an event of the namespace %q is sent: %v, want %v", namespace, got, want)
		}
	}
}
