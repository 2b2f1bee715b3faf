package sim

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
)

var oneOffKey = api.Key{Kind: "Pod", Namespace: "default", Name: "app-run-a"}

// usingData returns the spec of a pod with the volume data and a reservation of memory.
func usingData(mebibytes int) string {
	const spec = `containers: {app: {image: "localhost/hello:1", resources: {memory: %dMi}, mounts: {data: {volume: data, path: /data}}}}`
	return fmt.Sprintf(spec, mebibytes)
}

func oneOffWith(fields string) string {
	return "{kind: Pod, name: app-run-a, spec: {oneOff: m2, restart: never, " + fields + "}}"
}

func (s scenario) wantDataOn(isFirst bool, pods int) {
	s.t.Helper()
	s.runFor(3 * time.Minute)
	home, hosts := volumeOn(s.machines[1]).Home(), s.hosts()
	if (home == "m1") != isFirst || len(hosts) != pods || s.violation != nil {
		s.t.Fatalf("the volume is on %s, and %d pods run; want it on m1: %t, and %d pods; %v\n%s",
			home, len(hosts), isFirst, pods, s.violation, s.why(s.machines[1], "volume/data"))
	}
	for _, m := range hosts {
		if m.name != home {
			s.t.Errorf("a pod runs on %s, and its volume is on %s", m.name, home)
		}
	}
}

func TestAOneOffPodNeverDecidesThePlaceOfAVolume(t *testing.T) {
	const pinned, inPlace = "require: {node.hostname: m1}, ", "surge: 0, unavailable: 1, "

	t.Run("it lacks room beside the app", func(t *testing.T) {
		s := allOnFirst(t, waiting+appWith(usingData(400)))
		s.offer(600)
		s.apply(s.machines[1], oneOffWith(usingData(400)))
		s.wantDataOn(true, 1)
	})
	t.Run("the app needs its room", func(t *testing.T) {
		s := allOnFirst(t, waiting+appWith(inPlace+usingData(200)))
		s.offer(600)
		s.apply(s.machines[1], oneOffWith(usingData(200)))
		s.apply(s.machines[1], appWith(inPlace+usingData(500)))
		s.wantDataOn(true, 2)

		s.write(s.machines[1], peer.Edit{Kind: peer.EditDelete, Key: oneOffKey})
		s.wantDataOn(true, 1)
	})
	t.Run("it follows in a drain", func(t *testing.T) {
		s := allOnFirst(t, waiting+appWith(mounting))
		s.apply(s.machines[1], oneOffWith(mounting))
		s.wantDataOn(true, 2)
		s.write(s.machines[1], drainOf(s.machines[0]))
		s.wantDataOn(false, 2)
	})
	t.Run("it can't follow in a drain", func(t *testing.T) {
		s := allOnFirst(t, waiting+appWith(mounting))
		s.apply(s.machines[1], oneOffWith(pinned+mounting))
		s.wantDataOn(true, 2)
		s.write(s.machines[1], drainOf(s.machines[0]))
		s.runFor(time.Minute)
		if seen, _ := s.machines[1].core.See(oneOffKey); seen.Object.Status().String("status.machine") == "m1" {
			t.Fatal("the pod is still placed on m1, so its holder does not delete it")
		}

		s.write(s.machines[1], peer.Edit{Kind: peer.EditDelete, Key: oneOffKey})
		s.wantDataOn(false, 1)
	})
	t.Run("it can't follow in a failover", func(t *testing.T) {
		s := allOnFirst(t, failing+appWith(mounting))
		s.apply(s.machines[1], oneOffWith(pinned+mounting))
		s.wantDataOn(true, 2)
		s.machines[0].cutPower()
		s.wantDataOn(false, 1)
	})
}
