package usage

import (
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/telemetry/history"
)

var (
	epoch = time.Unix(1000, 0)
	web   = api.Key{Kind: "Deployment", Namespace: "default", Name: "web"}
)

func podAt(name, run string, started time.Time, cpu time.Duration, restarts, received int64) Pod {
	return Pod{
		Key: api.Key{Kind: "Pod", Namespace: "default", Name: name}, Owner: web, Network: Link{Received: received},
		Containers: []Container{{Name: "app", Process: oci.Running{ID: run}, Started: started, CPU: cpu, Memory: 100, Restarts: restarts}},
	}
}

func TestPodsAddUpToTheirDeployment(t *testing.T) {
	last := Reading{At: epoch, Pods: map[string]Pod{
		"steady": podAt("steady", "1", epoch, time.Hour, 3, 1000), "crashed": podAt("crashed", "1", epoch, time.Hour, 0, 0),
	}}
	now := Reading{At: epoch.Add(10 * time.Second), Pods: map[string]Pod{
		"steady":  podAt("steady", "1", epoch, time.Hour+5*time.Second, 3, 1500),
		"crashed": podAt("crashed", "2", epoch.Add(6*time.Second), time.Second, 2, 0),
		"new":     podAt("new", "1", epoch.Add(8*time.Second), 2*time.Second, 0, 70),
	}}

	got := map[string][]float64{}
	for _, s := range samples(last, now) {
		if s.Part == history.Usage {
			got[s.Of.Name] = s.Totals
		}
	}
	for name, want := range map[string][]float64{
		"steady": {5, 1000, 500, 0, 0}, "crashed": {2.5, 1000, 0, 0, 2}, "new": {10, 1000, 70, 0, 0},
		"web": {17.5, 3000, 570, 0, 2}, "": {0, 0, 0, 0, 2},
	} {
		if !slices.Equal(got[name], want) {
			t.Errorf("%q has the totals %v, want %v", name, got[name], want)
		}
	}
}

func TestEachKillCountsOnce(t *testing.T) {
	k, app := killCounts{counts: map[containerID]killCount{}}, containerID{"pod", "app"}
	k.observe(app, "first", epoch, 2)
	k.exited(app, "first", Named{}, epoch, true, false)
	k.exited(app, "second", Named{}, epoch, true, false) // before anybody has looked
	k.observe(app, "second", epoch, 0)
	k.exited(app, "third", Named{}, epoch, false, true)
	if got := k.observe(app, "fourth", epoch, 0); got != (Kills{Memory: 3, Disk: 1}) {
		t.Errorf("got %+v", got)
	}
}

func TestKillsBeforeThePeerStartedAreNoNews(t *testing.T) {
	k, app := killCounts{since: epoch.Add(time.Hour), counts: map[containerID]killCount{}}, containerID{"pod", "app"}
	if got := k.observe(app, "old", epoch, 5); got != (Kills{}) {
		t.Errorf("got %+v", got)
	}
	k.exited(app, "old", Named{}, k.since, true, false)
	if got := k.observe(app, "new", k.since, 2); got != (Kills{Memory: 3}) {
		t.Errorf("after three more, got %+v", got)
	}
}

func TestKillOutlastsItsPod(t *testing.T) {
	k, p := killCounts{counts: map[containerID]killCount{}}, podAt("run", "1", epoch, 0, 0, 0)
	named := Named{p.Key, p.Owner, "app"}
	k.exited(containerID{"id", "app"}, "1", named, epoch, true, false)

	for _, c := range []struct {
		reading Reading
		want    []Killed
	}{
		{Reading{At: epoch, Pods: map[string]Pod{"namesake": p}}, nil},
		{Reading{At: epoch.Add(time.Minute)}, []Killed{{named, Kills{Memory: 1}}}},
		{Reading{At: epoch.Add(time.Hour)}, nil},
	} {
		k.keep(c.reading)
		if got := k.ended(c.reading); !slices.Equal(got, c.want) {
			t.Errorf("after %s, got %v", c.reading.At.Sub(epoch), got)
		}
	}
	if len(k.counts) > 0 {
		t.Errorf("%v remain", k.counts)
	}
}

const (
	someStat    = "cpu  100 20 30 9000 500 4 6 77 0 0\ncpu0 50 10 15 4500 250 2 3 0 0 0\ncpu1 50 10 15 4500 250 2 3 0 0 0\nintr 1 2\n"
	someMeminfo = "MemTotal:        8000 kB\nMemFree:  100 kB\nMemAvailable:    6000 kB\n"
	someLinks   = "Inter-|   Receive |  Transmit\n face |bytes packets\n  eth0: 11 2 0 0 0 0 0 0 22 3 0 0 0 0 0 0\n"
)

func TestFilesOfTheKernelAreRead(t *testing.T) {
	if busy, cores := parseStat(someStat); busy != 1600*time.Millisecond || cores != 2 {
		t.Errorf("%d cores were busy for %s", cores, busy)
	}
	if used, size := parseMeminfo(someMeminfo); used != 2000<<10 || size != 8000<<10 {
		t.Errorf("%d of %d bytes are used", used, size)
	}
	if links := parseLinks(someLinks); len(links) != 1 || links["eth0"] != (Link{11, 22}) {
		t.Errorf("the links are %v", links)
	}
}

func FuzzFilesOfTheKernel(f *testing.F) {
	f.Add(someStat + someMeminfo + someLinks)
	f.Fuzz(func(t *testing.T, text string) {
		parseStat(text)
		parseLinks(text)
		if used, _ := parseMeminfo(text); used < 0 {
			t.Errorf("%d bytes are used", used)
		}
	})
}
