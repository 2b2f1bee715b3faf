package usage

import (
	"maps"
	"sync"
)

// Kills counts how often a container's processes were killed since the peer started.
type Kills struct {
	// Memory counts the kills for lack of memory, and Disk those for exceeding resources.disk.
	Memory, Disk uint64
}

// killCounts keeps the counts across restarts of containers, since the kernel's counter goes with the cgroup.
type killCounts struct {
	mu     sync.Mutex
	counts map[containerID]killCount
}

type containerID struct{ pod, name string }

type killCount struct {
	Kills
	// ofRun is the part of Memory that belongs to the container's present run, which has the ID run.
	run   string
	ofRun uint64
}

// observe takes the kernel's counter of a running container.
func (k *killCounts) observe(id containerID, run string, killed uint64) Kills {
	k.mu.Lock()
	defer k.mu.Unlock()

	c := k.counts[id]
	if c.run != run {
		c.run, c.ofRun = run, 0
	}
	if killed > c.ofRun {
		c.Memory += killed - c.ofRun
		c.ofRun = killed
	}
	k.counts[id] = c
	return c.Kills
}

// exited counts the kill that has ended a run, unless the kernel's counter has shown one.
func (k *killCounts) exited(id containerID, run string, memory, disk bool) {
	if memory {
		k.observe(id, run, 1)
	}
	if disk {
		k.mu.Lock()
		defer k.mu.Unlock()
		c := k.counts[id]
		c.Disk++
		k.counts[id] = c
	}
}

// keep forgets the containers of all other pods.
func (k *killCounts) keep(pods map[string]Pod) {
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.counts, func(id containerID, _ killCount) bool { return pods[id.pod].id == "" })
}
