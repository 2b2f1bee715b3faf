package observe

import (
	"context"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
)

// announcePatience bounds how much longer a peer runs to announce its stop.
const announcePatience = time.Second

// AnnounceStop tells the connected machines that this one's peer is about to end in good order, so that they don't take its
// silence for a failure. shutdown says that the whole machine is going down.
func (b *Board) AnnounceStop(ctx context.Context, shutdown bool) {
	ctx, cancel := context.WithTimeout(ctx, announcePatience)
	defer cancel()
	self, others, err := b.machines(ctx)
	if err != nil {
		return // the others then know only that it is silent
	}

	f := &apiv1.Finding{
		What: "machine/" + self, Code: finding.PeerStopped,
		Rule:   "its peer was stopped in good order, and left the containers running",
		Remedy: "start the peer again, as with `systemctl start starling`",
	}
	if shutdown {
		f.Rule, f.Remedy = "it was shut down or rebooted in good order", "check that the machine is switched on, and boots"
	}

	b.local.mu.Lock()
	b.local.stopNotice = completed([]*apiv1.Finding{f}, nil, self, b.cfg.Now())
	b.local.version++
	b.local.mu.Unlock()
	b.exchange(ctx, others, nil)
}

// stopNotice returns the finding with which a machine has announced its end, or nil.
func (m *member) stopNotice() *apiv1.Finding {
	for _, f := range m.report.GetFindings() {
		if f.GetCode() == finding.PeerStopped {
			return f
		}
	}
	return nil
}

// Returned forgets the stop notice of a machine that has been alive again since a time after that notice.
func (b *Board) Returned(machine string, since time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()

	outdated := func(f *apiv1.Finding) bool { return f != nil && since.After(timeOf(f.GetSinceMs())) }
	if outdated(b.stopped[machine]) {
		delete(b.stopped, machine)
	}
	if m := b.others[machine]; m != nil && outdated(m.stopNotice()) {
		m.report = nil
	}
}
