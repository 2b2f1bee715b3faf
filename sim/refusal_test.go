package sim

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
)

// sized returns a pod on m1 with a memory limit.
func sized(name, image string, mebibytes int) string {
	const spec = "{kind: Pod, name: %s, spec: {require: {node.hostname: m1}, containers: {app: {image: %q, resources: {memory: %dMi}}}}}"
	return fmt.Sprintf(spec+"\n---\n", name, "localhost/"+image+":1", mebibytes)
}

// offer lets m1 offer some memory to pods.
func (s scenario) offer(mebibytes int64) {
	key := keyOf(s.t, "machine/m1")
	seen, _ := s.machines[0].core.See(key)
	reserve := seen.Object.Status().Bytes("status.capacity.memory") - mebibytes<<20
	s.write(s.machines[0], peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{"spec.reserve.memory": api.Bytes(reserve)}})
}

// refusedScenario has the pod q, which fits by the specs. But m1 still runs the larger containers of a and b, whose new image is missing.
func refusedScenario(t *testing.T) scenario {
	s := newScenario(t, 3, sized("a", "hello", 400)+sized("b", "hello", 400))
	s.offer(1000)
	s.apply(s.machines[0], sized("a", "missing", 100)+sized("b", "missing", 100))
	s.apply(s.machines[0], sized("q", "hello", 700))
	return s
}

func TestARefusedPodWaitsWithTheReason(t *testing.T) {
	s := refusedScenario(t)
	for i := range 30 { // each new pod makes m1 decide again
		s.apply(s.machines[0], fmt.Sprintf("{kind: Pod, name: other-%d, spec: {%s}}", i, plain))
		for _, m := range s.machines {
			says(t, s.why(m, "pod/q"), "blocked", "refused: memory: needs 700Mi, has 200Mi free")
		}
	}
}

func TestARefusedPodStartsAsSoonAsThereIsRoom(t *testing.T) {
	for name, makeRoom := range map[string]func(s scenario){
		"more capacity": func(s scenario) { s.offer(1500) },
		"two pods go, one right after the other": func(s scenario) {
			for range 8 { // so that m1 waits longer between its attempts
				s.apply(s.machines[0], "{kind: Pod, name: other, spec: {"+plain+"}}")
				s.write(s.machines[0], peer.Edit{Kind: peer.EditDelete, Key: keyOf(t, "pod/other")})
			}
			s.runFor(time.Minute)
			for _, pod := range []string{"pod/a", "pod/b"} {
				s.people.ask(s.machines[0], "edit", "user:alice", func(peer.Answer) {}, []peer.Edit{{Kind: peer.EditDelete, Key: keyOf(t, pod)}})
				s.runFor(2 * time.Second)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := refusedScenario(t)
			makeRoom(s)
			s.runFor(40 * time.Second)
			says(t, s.why(s.machines[0], "pod/q"), "converged")
		})
	}
}
