package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/peer"
)

// rollWatched rolls a deployment, and calls visit now and then with the pods that are next.
func rollWatched(s scenario, visit func(next []string)) {
	at := s.machines[0]
	key := at.core.Objects("Deployment")[0].Key
	s.people.write(at, "roll", peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{"spec.containers.app.args": api.List("new")}})
	for range 1000 {
		s.runFor(20 * time.Millisecond)
		visit(deployment.Entry(at.core.Objects("Deployment")[0]).Next)
	}
}

const someReplicas = "{kind: Deployment, name: app, spec: {replicas: %d, " + plain + "}}"

func TestTheNextPodDrainsWhileTheLastIsYoung(t *testing.T) {
	for name, c := range map[string]struct {
		replicas int
		slots    string
	}{
		"all but the first":              {4, "123"},
		"a young pod never serves alone": {1, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 3, fmt.Sprintf(someReplicas, c.replicas))
			slots, last := "", ""
			rollWatched(s, func(next []string) {
				switch {
				case len(next) > 1:
					t.Fatalf("%v are next, with a surge of 1", next)
				case len(next) == 0:
					last = ""
				case next[0] != last:
					last = next[0]
					slots += last[len(last)-1:]
				}
			})
			if slots != c.slots || last != "" {
				t.Errorf("the slots %q were next, and %q still is; want %q", slots, last, c.slots)
			}
		})
	}
}

func TestTheNextPodReturnsIfTheYoungOneCrashes(t *testing.T) {
	s := newScenario(t, 3, fmt.Sprintf(someReplicas, 4))
	inSlot := func(slot int) (*machine, *instance) {
		o := s.machines[0].core.Objects("Pod")[slot]
		m := s.machines[o.Status().String("status.machine")[1]-'1']
		return m, m.host.pods[o.ID]
	}
	_, second := inSlot(1)
	process := second.containers["app"].status.PID

	listings, listed := 0, false
	rollWatched(s, func(next []string) {
		isNext := slices.Contains(next, second.name)
		if isNext && !listed {
			listings++
		}
		m, first := inSlot(0)
		if c := first.containers["app"]; listings > 0 && first.runs() && m.clock().Sub(c.status.StartedAt) > 200*time.Millisecond {
			m.host.exit(first, c, 1)
		}
		listed = isNext
	})
	if now := second.containers["app"].status.PID; listings != 1 || listed || now != process {
		t.Errorf("the next pod was listed %d times, and has the process %d instead of %d; still listed: %v", listings, now, process, listed)
	}
}
