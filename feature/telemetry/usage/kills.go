package usage

import (
	"maps"
	"sync"
	"time"

	"starling.dev/starling/api"
)

// Kills counts how often a container's processes were killed since the peer started.
type Kills struct {
	// Memory counts the kills for lack of memory, and Disk those for exceeding resources.disk.
	Memory, Disk uint64
}

// Named names a container as users see it. Owner is the deployment or job that has made its pod, or zero.
type Named struct {
	Pod, Owner api.Key
	Container  string
}

// Killed is a container that a kill has ended.
type Killed struct {
	Named
	Kills
}

// killedKept is how long the kills of a container outlast it, so that scrapes see them.
const killedKept = 15 * time.Minute

// killCounts keeps the counts across restarts of containers, since the kernel's counter goes with the cgroup.
type killCounts struct {
	since time.Time // when the peer started

	mu     sync.Mutex
	counts map[containerID]killCount
}

type containerID struct{ pod, name string }

type killCount struct {
	Kills
	// run is the ID of the container's present run, and ofRun the kernel's counter for it. counted says that Memory has a kill of it.
	run     string
	ofRun   uint64
	counted bool
	// ended is when a kill last ended a run. named is set with it.
	ended time.Time
	named Named
}

// observe takes the kernel's counter of a running container. If that is older than the peer, its first count is no news.
func (k *killCounts) observe(id containerID, run string, started time.Time, killed uint64) Kills {
	k.mu.Lock()
	defer k.mu.Unlock()

	c := k.counts[id]
	if c.run != run {
		c.run, c.ofRun, c.counted = run, 0, false
		if started.Before(k.since) {
			c.ofRun = killed
		}
	}
	if killed > c.ofRun {
		c.Memory += killed - c.ofRun
		c.ofRun, c.counted = killed, true
	}
	k.counts[id] = c
	return c.Kills
}

// exited counts the kill that has ended a run, unless the kernel's counter has shown one.
func (k *killCounts) exited(id containerID, run string, named Named, now time.Time, memory, disk bool) {
	if !memory && !disk {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()

	c := k.counts[id]
	if c.run != run {
		c.run, c.ofRun, c.counted = run, 0, false
	}
	if memory && !c.counted {
		c.Memory++
		c.ofRun, c.counted = c.ofRun+1, true
	}
	if disk {
		c.Disk++
	}
	c.named, c.ended = named, now
	k.counts[id] = c
}

// keep forgets the containers of all other pods, unless a kill has ended them lately.
func (k *killCounts) keep(r Reading) {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.counts, func(id containerID, c killCount) bool {
		return r.Pods[id.pod].id == "" && r.At.Sub(c.ended) > killedKept
	})
}

// ended returns the containers that a kill has ended lately, each name once, and none whose name is in a reading.
func (k *killCounts) ended(r Reading) (list []Killed) {
	k.mu.Lock()
	defer k.mu.Unlock()

	sums := map[Named]Kills{}
	for _, c := range k.counts {
		if r.At.Sub(c.ended) <= killedKept {
			sums[c.named] = Kills{Memory: sums[c.named].Memory + c.Memory, Disk: sums[c.named].Disk + c.Disk}
		}
	}
	for _, p := range r.Pods {
		for _, c := range p.Containers {
			delete(sums, Named{p.Key, p.Owner, c.Name})
		}
	}

	for named, kills := range sums {
		list = append(list, Killed{named, kills})
	}
	return list
}
