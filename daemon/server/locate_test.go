package server

import (
	"testing"

	"starling.dev/starling/api"
)

func TestTheMainContainerIsTheDefaultOnceItHasStarted(t *testing.T) {
	f := api.Fields{"spec.containers.app.image": `"x"`, "spec.containers.setup.role": `"init"`}
	before, _ := chooseContainer(api.Key{}, "", f, nil)
	after, _ := chooseContainer(api.Key{}, "", f, api.Fields{"status.containers.app.id": `"1"`})
	if before != "" || after != "app" {
		t.Errorf("got %q, and then %q", before, after)
	}
}
