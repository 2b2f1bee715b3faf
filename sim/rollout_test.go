package sim

import (
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/specs"
)

// TestRollouts checks invariant 12. In every seed a person rolls a deployment, while machines fail
// and are disconnected.
func TestRollouts(t *testing.T) {
	all := newFigures()
	var mu sync.Mutex // guards all
	first, n := number(t, "FIRST", 1), number(t, "SEEDS", manySeeds(500))
	each(first, n, func(seed uint64) {
		cfg := short(seed)
		r, err := run(cfg, hooks{weather: func(w *weather) { w.roll = true }})
		mu.Lock()
		defer mu.Unlock()
		report(t, err)
		all.Add(r.Figures)
	})
	for _, what := range []string{"a deployment makes a pod", "a rollout takes a pod out of service", "a deletion is compacted"} {
		if all.Sometimes[what] < min(100, int(n)) {
			t.Errorf("%s: %d times in %d seeds", what, all.Sometimes[what], n)
		}
	}
	t.Logf("%d pods made, %d taken out of service to be changed or removed, %d deletions compacted", all.Sometimes["a deployment makes a pod"], all.Sometimes["a rollout takes a pod out of service"], all.Sometimes["a deletion is compacted"])
}

// The end of a canary may overtake the restart that it undoes. The pod's old results then fit its spec again, which must not
// make it count as available.
func TestAnEditOvertakesTheRestartThatItUndoes(t *testing.T) {
	image := specs.ImageGood + "@sha256:" + strings.Repeat("0", 64) // so that only the step container has to run
	each(1, sampled(10), func(seed uint64) {
		w, err := quietWorld(seed)
		if err != nil {
			t.Error(err)
			return
		}

		version := func(args, percent string) peer.Edit {
			const app = "spec.containers.app."
			f := api.Fields{"spec.replicas": "3", "spec.surge": "0", "spec.unavailable": "1", "lifecycle.percent": percent}
			f[app+"image"], f[app+"args"] = api.Str(image), api.List(args)
			return peer.Edit{Kind: peer.EditApply, Key: api.Key{Kind: "Deployment", Namespace: "default", Name: "d"}, Fields: f}
		}
		w.edit(version("old", "100"))
		for i := 0; i < 10 && w.violation == nil; i++ {
			w.people.write(w.machines[0], "roll", version("new", "50"))
			w.runFor(w.random.people.Between(time.Millisecond, 100*time.Millisecond))
			w.edit(version("new", "0"))
		}

		if w.violation != nil {
			report(t, w.violation)
		} else if taken := w.figures.Sometimes["a rollout takes a pod out of service"]; taken < 10 {
			t.Errorf("seed %d has changed %d pods", seed, taken)
		}
	})
}

// In this seed, a pod has only just restarted when everything else has come to rest.
func TestALateWriteAfterARestartIsNoChurn(t *testing.T) {
	_, err := run(short(3097), hooks{weather: rollingInOnePlace})
	report(t, err)
}

func TestAFirstPodKeepsItsDigestWithoutItsResult(t *testing.T) {
	for _, seed := range []uint64{
		3398, // the pod moves away and back, and the other machine overwrites its result
		4306, // a damaged log loses the result
	} {
		_, err := run(short(seed), hooks{weather: rollingInOnePlace})
		report(t, err)
	}
}

func TestRolloutRegressions(t *testing.T) {
	for _, seed := range []uint64{
		25,  // the pods become ready only by a late change of their machine
		527, // a pod stops being young after the rollout has ended
	} {
		_, err := run(short(seed), hooks{weather: func(w *weather) {
			mild(w)
			w.roll = true
		}})
		report(t, err)
	}
}

func rollingInOnePlace(w *weather) {
	onePlace(w)
	w.roll = true
}

// A pod with a volume has no additional one beside it, so its rollout takes it out of service, whatever the spec's bounds say.
func TestARolloutWithVolumesHasNoSurge(t *testing.T) {
	const image = `image: "localhost/hello:1"`
	specs := map[string]string{
		"own":   `volumes: {data: {type: directory}}, containers: {app: {` + image + `, args: [VERSION], mounts: {data: {path: /data}}}}`,
		"named": `containers: {app: {` + image + `, args: [VERSION], mounts: {data: {volume: data, path: /data}}}}`,
		"none":  `containers: {app: {` + image + `, args: [VERSION]}}`,
	}
	for _, c := range [][2]string{{"own", "own"}, {"named", "named"}, {"own", "none"}, {"none", "named"}} {
		t.Run(c[0]+" to "+c[1], func(t *testing.T) {
			s := scenarioOf(t, Config{Seed: 7, Peers: 3, Duration: time.Minute, Calm: true})
			s.apply(s.machines[0], `{kind: Volume, name: data, spec: {type: directory}}`)
			s.apply(s.machines[0], appWith(strings.Replace(specs[c[0]], "VERSION", "old", 1)))
			s.runFor(time.Minute)
			s.apply(s.machines[0], appWith(strings.Replace(specs[c[1]], "VERSION", "new", 1)))
			s.runFor(time.Minute)
			s.wantRest()
			if s.figures.Sometimes["a rollout takes a pod out of service"] == 0 {
				t.Error("the pod was not changed")
			}
		})
	}
}
