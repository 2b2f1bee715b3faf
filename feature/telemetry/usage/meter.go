package usage

import (
	"context"
	"maps"
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/feature/telemetry/history"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// Config configures a meter. All fields are required.
type Config struct {
	Core *peer.Driver
	// Scope is the peer's namespace in containerd, and Data its data directory.
	Scope, Data string
	// Uplink returns the name of the link with the default route.
	Uplink func() (string, error)
	// Address returns the advertised address, or nil. It is called for each reading.
	Address    func() *netip.Addr
	VolumeSize VolumeSize
	Traffic    *traffic.Recorder
	History    *history.Store
}

// Reading holds all counters at one time. It is immutable.
type Reading struct {
	At      time.Time
	Machine Machine
	Pods    map[string]Pod // by ID
	Volumes []Volume
	// Requests holds the totals of the routes, and of the attempts at the pods of each deployment.
	Requests map[traffic.Series]traffic.Counts
}

const (
	// minAge is the least time between two readings.
	minAge = time.Second
	// lastSaveWithin is how long a peer that stops waits for its turn at the history's files.
	lastSaveWithin = 5 * time.Second
)

// Meter takes a reading at each fine step of the history, when a container has started, and when somebody asks.
type Meter struct {
	cfg     Config
	volumes volumes
	kills   killCounts
	due     chan struct{} // capacity 1: there is something new to read
	saving  sync.Mutex    // held while the history is written

	mu                        sync.Mutex // guards the fields below
	podVersion, volumeVersion uint64     // of the core's changes that pods and volumes include
	pods                      map[api.Key]Pod
	earlier, last             Reading
	uplinks                   uplinks
}

// NewMeter returns a meter that has read nothing yet.
func NewMeter(cfg Config) *Meter {
	m := &Meter{cfg: cfg, due: make(chan struct{}, 1), pods: map[api.Key]Pod{}}
	m.uplinks = uplinks{defaultLink: cfg.Uplink, address: cfg.Address, linkWith: linkWith}
	m.kills.since, m.kills.counts = time.Now(), map[containerID]killCount{}
	m.volumes.size, m.volumes.held, m.volumes.measured = cfg.VolumeSize, map[api.Key]heldVolume{}, func() { syncs.Signal(m.due) }
	return m
}

// History returns the store to which the meter adds.
func (m *Meter) History() *history.Store { return m.cfg.History }

// Run measures until the context ends, and then saves the history.
func (m *Meter) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		turned := m.cfg.Core.TurnedHere()
		last, _ := m.Current(ctx) // it fails only while the core is down, which has findings of its own
		m.volumes.start(time.Now())
		m.startSaving(ctx)

		m.await(ctx, turned)
		syncs.After(ctx, time.Until(last.At.Add(minAge)))
	}

	patience, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastSaveWithin)
	defer cancel()
	_ = m.cfg.History.Save(patience, time.Now()) // a failure loses a few minutes of charts
	return nil
}

// startSaving begins to write the part of the history that is due, unless that is still in progress.
func (m *Meter) startSaving(ctx context.Context) {
	if !m.saving.TryLock() {
		return
	}
	go func() { // it is not awaited, since a call to a disk that hangs can't be interrupted
		defer m.saving.Unlock()
		m.cfg.History.SaveDue(ctx, time.Now())
	}()
}

// await returns when the next reading is due.
func (m *Meter) await(ctx context.Context, turned <-chan struct{}) {
	step := time.After(time.Until(time.Now().Truncate(history.FineStep).Add(history.FineStep)))
	for {
		select {
		case <-turned:
		case <-step:
			return
		case <-m.due:
			return
		case <-ctx.Done():
			return
		}

		syncs.After(ctx, minAge/2) // a busy core has many turns
		turned = m.cfg.Core.TurnedHere()
		m.mu.Lock()
		_ = m.followLocked(ctx) // as in Run
		m.mu.Unlock()
	}
}

// Current returns a reading that is at most a second old. The history includes it.
func (m *Meter) Current(ctx context.Context) (Reading, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if time.Since(m.last.At) < minAge {
		return m.last, nil
	}
	if err := m.followLocked(ctx); err != nil {
		return Reading{}, err
	}

	now := m.readLocked()
	if m.last.At.IsZero() {
		syncs.Signal(m.due) // rates need a second reading
	} else {
		record(m.cfg.History, m.last, now)
	}
	m.kills.keep(now)
	m.keepEarlierLocked(now.At)
	m.last = now
	return now, nil
}

func (m *Meter) readMachineLocked(now time.Time) (Machine, map[string]Link) {
	machine, links := readMachine(m.cfg.Data), readLinks()
	machine.Network = m.uplinks.count(now, links)
	return machine, links
}

func (m *Meter) readLocked() Reading {
	now := time.Now()
	machine, links := m.readMachineLocked(now)
	r := Reading{At: now, Machine: machine, Pods: map[string]Pod{}, Volumes: m.volumes.list(), Requests: m.cfg.Traffic.Totals()}
	for _, p := range m.pods {
		r.Pods[p.id] = p.read(now, m.last.Pods[p.id], links)
	}
	return r
}

// followLocked reads the changes of pods and volumes, and makes a reading due if one has begun here.
func (m *Meter) followLocked(ctx context.Context) error {
	return m.cfg.Core.Query(ctx, func(c *peer.Core) {
		self, all, news := c.Self().Name, false, false
		visited := map[api.Key]bool{}

		m.podVersion, all = c.Changes("Pod", m.podVersion, func(key api.Key, o *lifecycle.Object) {
			p, here := podOf(o, self, m.cfg.Scope)
			if !here {
				delete(m.pods, key)
				return
			}
			news = news || p.hasNewContainer(m.last.Pods[p.id])
			m.pods[key], visited[key] = p, true
		})
		if all {
			maps.DeleteFunc(m.pods, func(key api.Key, _ Pod) bool { return !visited[key] })
		}

		m.volumeVersion, all = c.Changes("Volume", m.volumeVersion, func(key api.Key, o *lifecycle.Object) {
			news = m.volumes.update(key, o, self) || news
			visited[key] = true
		})
		if all {
			for _, h := range m.volumes.all() {
				if !visited[h.Key] {
					m.volumes.update(h.Key, nil, self)
				}
			}
		}

		if news {
			syncs.Signal(m.due)
		}
	})
}

// Machine reads the machine's counters and those of its pods' links, by the pods' keys. It adds nothing to the history.
func (m *Meter) Machine(ctx context.Context) (Machine, map[api.Key]Link) {
	m.mu.Lock()
	defer m.mu.Unlock()
	_ = m.followLocked(ctx) // the pods of a moment ago will do

	machine, links := m.readMachineLocked(time.Now())
	pods := map[api.Key]Link{}
	for key, p := range m.pods {
		pods[key], _ = p.network(links)
	}
	return machine, pods
}

// Exited counts the exit of a container, if it was killed. fields are those of its pod, with the status.
func (m *Meter) Exited(pod api.Key, fields api.Fields, e host.Exit) {
	run := fields.String(api.Child("status.containers", e.Container) + ".id")
	named := Named{Pod: pod, Owner: ownerOf(&lifecycle.Object{Key: pod, Fields: fields}), Container: e.Container}
	m.kills.exited(containerID{e.PodID, e.Container}, run, named, time.Now(), e.OOM, e.OverDisk)
}

// Ended returns the containers that a kill has ended lately, and that are missing in a reading, such as those of a failed job.
func (m *Meter) Ended(r Reading) []Killed { return m.kills.ended(r) }

// Kills reads how often a container's processes were killed.
func (m *Meter) Kills(c Container) Kills {
	killed, _ := c.Process.OOMKills() // 0 if it has ended
	return m.kills.observe(containerID{c.Process.PodID, c.Name}, c.Process.ID, c.Started, killed)
}
