package sim

import (
	"time"

	"starling.dev/starling/kinds/host"
	machinekind "starling.dev/starling/kinds/machine"
	"starling.dev/starling/kinds/volume/volumetest"
	"starling.dev/starling/peer/engine"
)

// shutdown is an orderly shutdown of a machine, with the stages of the daemon's.
type shutdown struct {
	m *machine
	// off is called once the power is off.
	off func()
}

const (
	shutdownLook     = 100 * time.Millisecond
	shutdownPatience = 5 * time.Second // for other machines
)

func (s shutdown) begin() {
	s.m.w.say("%s shuts down", s.m.name)
	s.m.w.sometimes("a machine shuts down")
	s.m.post(engine.Restarting{})
	s.enter(host.Shutdown{ID: s.m.clock().UnixMilli()})
}

func (s shutdown) enter(stage host.Shutdown) {
	s.m.host.shutdown = stage
	s.m.post(engine.ShuttingDown{})
	s.await(shutdownPatience)
}

func (s shutdown) await(patience time.Duration) {
	s.m.later(shutdownLook, func() {
		h := s.m.host
		switch state := s.m.core.Shutdown(h.shutdown); {
		case state == engine.ShutdownBusy || !s.m.core.IsShuttingDown():
			s.await(shutdownPatience)
		case state == engine.ShutdownWaiting && patience > 0:
			s.await(patience - shutdownLook)
		case !h.shutdown.Stopped:
			h.write() // as a database does at its stop signal
			clear(h.pods)
			h.volumes.Sweep(func(string) bool { return false })
			s.enter(host.Shutdown{ID: h.shutdown.ID, Stopped: true})
		case h.sync != nil:
			h.sync.shutDown(s.end)
		default:
			s.end()
		}
	})
}

func (s shutdown) end() {
	s.m.host.heardDown = s.heard()
	s.m.cutPower()
	s.off()
}

// heard reports whether a majority of the voters, without this machine, has the announcement.
func (s shutdown) heard() bool {
	voters, told := s.m.core.Voters().Machines(), 0
	for _, id := range voters {
		voter := s.m.w.byID[id]
		if voter == nil || voter == s.m || voter.core == nil || voter.disk.Pending() != nil {
			continue
		}
		seen, ok := voter.core.See(machineKey(s.m.name))
		if ok && machinekind.ShutdownOf(seen.Object).ID == s.m.host.shutdown.ID {
			told++
		}
	}
	return told > len(voters)/2
}

// failedOver checks invariant 18: while a machine is down after a shutdown that the voters have heard of, its volumes fail over only to
// copies with all writes.
func (h *simHost) failedOver(v host.Volume, data volumetest.Content) {
	w := h.m.w
	for _, home := range w.machines {
		if home.name != v.Claim.Machine || !home.host.heardDown {
			continue
		}
		w.sometimes("a volume fails over after a shutdown")
		if missing := data.History.Writes - data.Writes; missing > 0 {
			w.fail(18, "%s was shut down, and %s fails over to a copy on %s that lacks %d writes", home.name, v.Key, h.m.name, missing)
		}
	}
}
