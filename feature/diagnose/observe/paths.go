package observe

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle/finding"
)

const (
	// maxConnected bounds the names that a board keeps for one other machine.
	maxConnected = 1000
	// agreement is how long machines may take to agree that another one has failed.
	agreement = 15 * time.Second
)

// BrokenPath returns a finding if a machine is silent for this one, self, while others have lately been connected to it.
func (b *Board) BrokenPath(self, silent string, since time.Time) []finding.Finding {
	b.mu.Lock()
	defer b.mu.Unlock()

	var witnesses []string
	for _, name := range slices.Sorted(maps.Keys(b.others)) {
		m := b.others[name]
		if m.asked.Sub(since) > agreement && b.cfg.Now().Sub(m.asked) < recheck && slices.Contains(m.connected, silent) {
			witnesses = append(witnesses, name)
		}
	}
	if len(witnesses) == 0 {
		return nil
	}

	names := strings.Join(witnesses[:min(len(witnesses), 3)], " and ")
	return []finding.Finding{{
		Object: api.Key{Kind: "Machine", Name: silent}, Code: finding.PathBroken, Severity: finding.Critical, Machine: self, Since: since,
		Details:  finding.Details{From: self, To: silent},
		Sentence: fmt.Sprintf("%s can't reach %s, but %s can, so the machine runs and the path between the two is broken", self, silent, names),
		Remedy:   finding.Run("Check the firewalls and routes between "+self+" and "+silent+", and run %s on both.", "peer doctor"),
	}}
}

// DeadPeer returns the finding for a silent machine that refuses connections to the port of its peer.
func DeadPeer(silent string, since time.Time) finding.Finding {
	return finding.Finding{
		Object: api.Key{Kind: "Machine", Name: silent}, Code: finding.PeerDead, Severity: finding.Critical, Machine: silent, Since: since,
		Sentence: fmt.Sprintf("the address of %s refuses connections, so the machine is probably up and its peer has died; "+
			"its containers may still run", silent),
		Remedy: finding.Run("Run %s there, and start the peer. If that runs, a firewall rejects the connections.", "systemctl status starling"),
	}
}

// MutePeer returns the finding for a silent machine that answers a ping, but no connection to the port of its peer.
func MutePeer(silent string, since time.Time) finding.Finding {
	return finding.Finding{
		Object: api.Key{Kind: "Machine", Name: silent}, Code: finding.PeerMute, Severity: finding.Critical, Machine: silent, Since: since,
		Sentence: fmt.Sprintf("the address of %s answers a ping, but no connection to its peer, so a firewall probably drops the peer's "+
			"ports (7946 and 7947 by default), or the peer hangs; its containers may still run", silent),
		Remedy: finding.Run("Run %s there. If its firewall is open, check the firewalls on the way, and restart the peer.", "peer doctor"),
	}
}
