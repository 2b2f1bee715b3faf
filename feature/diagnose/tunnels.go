package diagnose

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// TunnelChecker compares the views that machines have of their tunnels.
type TunnelChecker struct {
	Read sources.Read
	// Ask returns the tunnels of any machine, this one included.
	Ask func(ctx context.Context, machine string) (*apiv1.TunnelsResponse, error)
}

// Timeouts for asking one machine and all machines about their tunnels, and how many are asked at once.
const (
	sideTimeout  = rpc.ConnectTime + time.Second
	sidesTimeout = 5 * time.Second
	sidesAtOnce  = 32
)

// Faults returns the faults of a machine's tunnels, each with a remedy, and notices about those that are carried. It asks both
// ends of each tunnel, because the end that can't send is the last to notice.
func (ch TunnelChecker) Faults(ctx context.Context, key api.Key) []finding.Finding {
	machine := key.Name
	if !ch.hasTunnels(ctx, machine) {
		return nil
	}
	mine, err := ch.tunnelsOf(ctx, machine)
	if api.CodeOf(err) == api.Unauthorized {
		return nil // a member knows only its own tunnels
	}
	if err != nil {
		return []finding.Finding{{
			Object: key, Code: finding.ChecksUnavailable, Severity: finding.Notice, Machine: machine,
			Sentence: fmt.Sprintf("the state of the tunnels of %s is not available: %s", machine, rpc.Message(err)),
		}}
	}
	ctx, cancel := context.WithTimeout(ctx, sidesTimeout)
	defer cancel()
	faults := syncs.Map(mine.GetTunnels(), sidesAtOnce, func(t *apiv1.Tunnel) finding.Finding {
		sentence, fix := judge(sideOf(machine, mine, t), ch.otherSide(ctx, t.GetMachine(), machine))
		if t.GetCarrier() != "" {
			fix = fmt.Sprintf("%s carries the tunnel: see `peer why machine/%[1]s`.", t.GetCarrier())
		}
		return finding.Finding{
			Object: key, Code: finding.TunnelFailed, Severity: finding.Warning, Machine: machine, Observed: time.Now(),
			Figures: map[string]string{"to": t.GetMachine()}, Sentence: sentence, Remedy: finding.Remedy{Text: fix},
		}
	})
	faults = slices.DeleteFunc(faults, func(f finding.Finding) bool { return f.Sentence == "" })
	return append(faults, carriedTunnels(key, mine)...)
}

// carriedTunnels returns a notice for each carrier of a machine's tunnels, and one for those that use a connection without a carrier.
func carriedTunnels(key api.Key, all *apiv1.TunnelsResponse) (notices []finding.Finding) {
	byCarrier := map[string][]string{}
	for _, t := range all.GetTunnels() {
		if t.GetForwarded() && t.GetHeard() {
			byCarrier[t.GetCarrier()] = append(byCarrier[t.GetCarrier()], t.GetMachine())
		}
	}

	for _, carrier := range slices.Sorted(maps.Keys(byCarrier)) {
		others := strings.Join(byCarrier[carrier], ", ")
		way := "is carried by " + carrier + ", which can't read it"
		if carrier == "" {
			way = "travels through a TCP connection, because UDP does not arrive"
		}
		notices = append(notices, finding.Finding{
			Object: key, Code: finding.TunnelCarried, Severity: finding.Notice, Machine: key.Name, Observed: time.Now(),
			Figures:  map[string]string{"to": others, "carrier": carrier},
			Sentence: fmt.Sprintf("the pods' traffic from %s to %s %s", key.Name, others, way),
			Remedy: finding.Remedy{
				Text: fmt.Sprintf("For a direct tunnel, let UDP port %d and the peer's TCP port into one of its ends.", all.GetPort()),
			},
		})
	}
	return notices
}

// hasTunnels reports whether the machine has a WireGuard device.
func (ch TunnelChecker) hasTunnels(ctx context.Context, machine string) (has bool) {
	err := ch.Read(ctx, func(c *peer.Core) *api.Error {
		seen, ok := c.See(api.Key{Kind: "Machine", Name: machine})
		has = ok && seen.Object.Status().String("status.wireguard.key") != ""
		return nil
	})
	return has && err == nil
}

// otherSide returns a machine's view of its tunnel to another.
func (ch TunnelChecker) otherSide(ctx context.Context, machine, to string) side {
	theirs, err := ch.tunnelsOf(ctx, machine)
	if err != nil {
		return side{machine: machine, problem: rpc.Message(err)}
	}
	for _, t := range theirs.GetTunnels() {
		if t.GetMachine() == to {
			return sideOf(machine, theirs, t)
		}
	}
	return side{machine: machine}
}

func (ch TunnelChecker) tunnelsOf(ctx context.Context, machine string) (*apiv1.TunnelsResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, sideTimeout)
	defer cancel()
	return ch.Ask(ctx, machine)
}
