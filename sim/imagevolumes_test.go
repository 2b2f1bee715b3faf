package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/volumetest"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

const withImageVolume = `containers: {app: {image: "` + imageWithVolume + `:1"}}`

var imageVolumeKey = volume.Key("default", "app-0-image-volumes")

// imageData returns the content of the image volume of each running pod. That of a pod without the volume is nil.
func (s scenario) imageData() (list []*volumetest.Content) {
	for _, m := range s.machines {
		for id, in := range m.host.pods {
			if in.runs() {
				list = append(list, m.host.volumes.Dirs[m.host.imageVolumes[id]])
			}
		}
	}
	return list
}

// writeImageData lets each pod write once to the VOLUME of its image.
func (s scenario) writeImageData() {
	s.t.Helper()
	for _, content := range s.imageData() {
		if !content.Write() {
			s.t.Fatal("a pod has no image volume, or outdated data in it")
		}
	}
	s.runFor(5 * time.Second)
}

// wantImageData checks after a while how many writes each running pod finds, in ascending order.
func (s scenario) wantImageData(want ...int) {
	s.t.Helper()
	s.runFor(2 * time.Minute)
	var got []int
	for _, content := range s.imageData() {
		if content == nil {
			s.t.Fatal("a pod has no image volume")
		}
		got = append(got, content.Writes)
	}
	if slices.Sort(got); s.violation != nil || !slices.Equal(got, want) {
		s.t.Fatalf("the pods find %v writes, want %v: %v\n%s", got, want, s.violation, s.why(s.running()[0], "deployment/app"))
	}
}

func (s scenario) liveVolumes() []*lifecycle.Object {
	return s.running()[0].core.Cluster(nil).Objects("Volume")
}

func TestImageVolumeOutlastsItsPods(t *testing.T) {
	spec := appWith(withImageVolume)
	s := allOnFirst(t, spec)
	m1, m2 := s.machines[0], s.machines[1]
	s.want(1, 1) // the adoption restarts nothing
	s.writeImageData()

	s.write(m2, patchOf(appKey, "lifecycle.target", `"stopped"`))
	s.write(m2, patchOf(appKey, "lifecycle.target", `"ready"`))
	s.wantImageData(1)

	s.apply(m2, strings.Replace(spec, ":1", ":2", 1))
	s.wantImageData(1)
	if n := len(s.liveVolumes()); n != 1 {
		t.Errorf("there are %d volumes, although an additional pod gets none", n)
	}

	s.write(m2, drainOf(m1))
	s.wantImageData(1)
	s.wantDrained(m1)
	s.writeImageData()

	home := s.hosts()[0]
	s.write(m2, patchOf(appKey, "spec.replicas", "0"), resumeOf(m1))
	s.write(m2, drainOf(home))
	s.write(m2, patchOf(appKey, "spec.replicas", "1"))
	s.wantImageData(2)
	s.wantDrained(home)

	s.write(m2, peer.Edit{Kind: peer.EditDelete, Key: appKey})
	s.apply(m2, spec)
	s.wantImageData(2)
}

func TestImageVolumeIsKeptForADayAfterItsOwner(t *testing.T) {
	s := newScenario(t, 1, appWith(withImageVolume))
	m := s.machines[0]
	s.write(m, peer.Edit{Kind: peer.EditDelete, Key: appKey})

	c := m.core.Cluster(nil)
	o, _ := c.Object(imageVolumeKey)
	seen, _ := m.core.See(imageVolumeKey)
	if o == nil || o.Deleted {
		t.Fatal("the volume has gone with its owner")
	}
	for after, want := range map[time.Duration]bool{volume.Kept - time.Minute: false, volume.Kept: true} {
		edit, due := volume.Kind(nil).Implies(seen.Object, later{c, after})
		if due != want || (due && !edit.Delete) {
			t.Errorf("after %s, it implies %+v, %t", after, edit, due)
		}
	}
}

// later is a cluster whose clock is ahead.
type later struct {
	clusterView
	by time.Duration
}

// clusterView gives the embedded field another name than its method Cluster.
type clusterView = lifecycle.Cluster

func (c later) Now() time.Time { return c.clusterView.Now().Add(c.by) }

func TestOnlyASingleReplicaWaitsForTheFilesOfItsImage(t *testing.T) {
	mounting := strings.Replace(withImageVolume, "defaults", "mounts: {data: {volume: data, path: /data}}, defaults", 1)
	for name, tt := range map[string]struct {
		spec    string
		writes  bool
		without []int // the writes that the pods find while the machine is lost
		with    []int
	}{
		"with files":              {appWith(withImageVolume), true, nil, []int{1}},
		"without files":           {appWith(withImageVolume), false, []int{0}, []int{0}},
		"disposable":              {appWith("disposable: true, " + withImageVolume), true, []int{0}, []int{0}},
		"two replicas":            {appWith("replicas: 2, " + withImageVolume), true, []int{0, 1}, []int{0, 1}},
		"failover, with files":    {failing + appWith(mounting), true, nil, []int{1}},
		"failover, without files": {failing + appWith(mounting), false, []int{0}, []int{0}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 3, tt.spec)
			s.runFor(time.Minute)
			if tt.writes {
				s.writeImageData()
			}

			m := s.hosts()[0]
			m.cutPower()
			s.wantImageData(tt.without...)
			m.start()
			s.wantImageData(tt.with...)
		})
	}
}

func TestPodThatWaitsForItsImageVolumeCanBeReleased(t *testing.T) {
	s := newScenario(t, 3, appWith(withImageVolume))
	s.writeImageData()
	m := s.hosts()[0]
	at := s.other(m)
	m.cutPower()
	s.wantImageData()
	says(t, s.why(at, "deployment/app"), "disposable: true", "!being replaced")

	s.write(at, patchOf(appKey, "lifecycle.target", `"stopped"`))
	s.write(at, patchOf(appKey, "lifecycle.target", `"ready"`))
	s.wantImageData()

	s.apply(at, appWith("disposable: true, "+withImageVolume))
	s.wantImageData(0)
}

func TestImageVolumesOfAllMachinesReturnAfterADrain(t *testing.T) {
	s := newScenario(t, 3, appWith("perMachine: true, "+withImageVolume))
	m1, m2 := s.machines[0], s.machines[1]
	s.writeImageData()

	s.write(m2, drainOf(m1))
	s.wantImageData(1, 1)
	s.write(m2, resumeOf(m1))
	s.wantImageData(1, 1, 1)
}

func TestImageVolumeIsAdoptedOnceAllPeersKnowIt(t *testing.T) {
	s := scenarioOf(t, Config{Seed: 7, Peers: 3, Duration: time.Minute, Calm: true})
	s.reportLevel(s.machines[2], level.Floor)
	s.apply(s.machines[0], appWith(withImageVolume))
	if n := len(s.liveVolumes()); n != 0 {
		t.Fatalf("there are %d volumes while a peer does not know them", n)
	}

	s.reportLevel(s.machines[2], int64(level.Latest()))
	s.wantImageData(0)
	s.want(1, 1)
}

func TestOnlyAnImageVolumeWithFilesLacksABackup(t *testing.T) {
	s := newScenario(t, 1, appWith(withImageVolume))
	s.wantImageData(0)
	says(t, s.why(s.machines[0], "volume/"+imageVolumeKey.Name), "!neither a copy nor a backup")

	s.writeImageData()
	says(t, s.why(s.machines[0], "volume/"+imageVolumeKey.Name), "neither a copy nor a backup")
}

func TestAPersonTakesAnImageVolumeOverWithASpec(t *testing.T) {
	for name, spec := range map[string]string{
		"app-0-image-volumes": appWith(withImageVolume),
		"app-image-volumes":   "{kind: Pod, name: app, spec: {" + withImageVolume + "}}",
	} {
		s := newScenario(t, 3, spec)
		s.writeImageData()
		s.apply(s.machines[0], "{kind: Volume, name: "+name+", spec: {copies: 1}}")
		s.wantImageData(1)
		s.want(1, 1)
		if v := volume.Of(s.liveVolumes()[0]); v.Implicit() || v.Fields.Int("spec.copies") != 1 {
			t.Errorf("%s has the fields %v", name, v.Fields)
		}
	}
}

func TestImageVolumeCountsAgainstNoQuota(t *testing.T) {
	s := newScenario(t, 1, "{kind: Namespace, name: default, spec: {quota: {disk: 1Gi}}}\n---\n"+appWith(withImageVolume))
	s.wantImageData(0)
	says(t, s.why(s.machines[0], "namespace/default"), "!quota")
}
