package sites

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// A client may hear that a pod is ready before the site does, as `peer wait` does.
func TestARequestWaitsForTheNewsOfAStartedPod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChanging(nowhere, Traits{})
		c.set(nil, Traits{Stopped: true})
		c.set(nil, Traits{})
		<-time.After(2 * holdTime) // a slow start
		c.set(nil, restarting)

		answer := c.request(http.MethodGet)
		synctest.Wait()
		if len(answer) > 0 {
			t.Fatalf("got %q at once, want the request to wait", <-answer)
		}

		<-time.After(time.Second)
		if len(answer) == 0 {
			t.Error("the request still waits, want 503 from a service that is not ready")
		}
	})
}

func TestARequestReachesAPodThatTheSiteLearnsOfLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChanging(nil, Traits{Stopped: true})
		c.set(nil, Traits{})
		s := newSearch(&c.pods, visit{route: new(to("/", "web"))})
		defer s.end()

		time.AfterFunc(100*time.Millisecond, func() { c.set(nowhere, Traits{}) })
		if got, err := s.next(t.Context()); err != nil || got.pod != nowhere[0] {
			t.Errorf("got %v, %v; want the pod at %v", got.pod, err, nowhere[0])
		}
	})
}
