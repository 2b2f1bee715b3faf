package diagnose

import (
	"context"
	"errors"
	"net"
	"slices"
	"syscall"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

const (
	// knockPatience is how long `why` waits for a silent machine to refuse a connection.
	knockPatience = 500 * time.Millisecond
	// maxKnocks bounds the silent machines that one call of `why` dials.
	maxKnocks = 16
)

// Knocker looks for signs of life of silent machines. Each field may be nil.
type Knocker struct {
	// Dial connects to a machine's peer.
	Dial func(context.Context, crdt.MachineID) (net.Conn, error)
	// Ping reports whether a machine's kernel answers before the context ends.
	Ping func(context.Context, crdt.MachineID) bool
	// Elsewhere reports whether a machine is behind the NAT of another place, so that its address may be any host's here.
	Elsewhere func(crdt.MachineID) bool
}

// Knock dials and pings silent machines, and returns a finding for each that shows a sign of life. A machine that is off stays quiet.
func (k Knocker) Knock(ctx context.Context, silent []peer.MemberInfo, patience time.Duration) []finding.Finding {
	if k.Dial == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	found := syncs.Map(silent[:min(len(silent), maxKnocks)], syncs.All, func(m peer.MemberInfo) finding.Finding {
		if k.Elsewhere != nil && k.Elsewhere(m.ID) {
			return finding.Finding{}
		}

		isUp := make(chan bool, 1)
		go func() { isUp <- k.Ping != nil && k.Ping(ctx, m.ID) }()

		switch conn, err := k.Dial(ctx, m.ID); {
		case err == nil:
			conn.Close() // it has just returned
		case netutil.AllRefused(err): // one of the addresses may be a former one of the machine
			return observe.DeadPeer(m.Name, m.Since)
		case ctx.Err() != nil && !errors.Is(err, syscall.ECONNREFUSED) && <-isUp:
			return observe.MutePeer(m.Name, m.Since)
		}
		return finding.Finding{}
	})
	return slices.DeleteFunc(found, func(f finding.Finding) bool { return f.Code == "" })
}

// withoutExplainedDeaths drops the guess that a peer has died for each machine whose silence has a better explanation.
func withoutExplainedDeaths(list []finding.Finding) []finding.Finding {
	explained := map[string]bool{}
	for _, f := range list {
		if f.Code == finding.PeerStopped || f.Code == finding.PathBroken {
			explained[f.Object.Name] = true
		}
	}
	return slices.DeleteFunc(list, func(f finding.Finding) bool {
		return (f.Code == finding.PeerDead || f.Code == finding.PeerMute) && explained[f.Object.Name]
	})
}
