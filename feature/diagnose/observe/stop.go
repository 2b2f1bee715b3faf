package observe

import (
	"context"
	"time"

	"starling.dev/starling/lifecycle/finding"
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

	f := finding.Finding{
		Topic: "machine/" + self, Code: finding.PeerStopped,
		Sentence: "its peer was stopped in good order, and left the containers running",
		Remedy:   finding.Advise("start the peer again, as with `systemctl start starling`"),
	}
	if shutdown {
		f.Sentence, f.Remedy.Text = "it was shut down or rebooted in good order", "check that the machine is switched on, and boots"
	}

	b.local.mu.Lock()
	b.local.stopNotice = completed([]finding.Finding{f}, nil, self, b.cfg.Now())
	b.local.version++
	b.local.mu.Unlock()
	b.exchange(ctx, others, nil)
}

// stopNotice returns the finding with which a machine has announced its end, if it has.
func (m *member) stopNotice() (finding.Finding, bool) {
	if m == nil || m.report == nil {
		return finding.Finding{}, false
	}
	for _, f := range m.report.found {
		if f.Code == finding.PeerStopped {
			return f, true
		}
	}
	return finding.Finding{}, false
}

// Returned forgets the stop notice of a machine that has been alive again since a time after that notice.
func (b *Board) Returned(machine string, since time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if since.After(b.stopped[machine].Since) {
		delete(b.stopped, machine)
	}
	if f, ok := b.others[machine].stopNotice(); ok && since.After(f.Since) {
		b.others[machine].report = nil
	}
}
