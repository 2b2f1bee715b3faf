package server

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/fanout"
	"starling.dev/starling/internal/base/rpc"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

// Tunnels returns the state of this machine's tunnels, as this machine sees them.
func (s *Server) Tunnels(ctx context.Context, _ *apiv1.TunnelsRequest) (*apiv1.TunnelsResponse, error) {
	out, err := s.cfg.Network.Tunnels(ctx)
	return out, wire.Error(err)
}

// Timeouts for asking one machine and all machines about their tunnels, and how many are asked at once.
const (
	sideTimeout  = rpc.ConnectTime + time.Second
	sidesTimeout = 5 * time.Second
	sidesAtOnce  = 32
)

// tunnelFaults returns the faults of a machine's tunnels, each with a remedy, and notices about those that are carried. It asks both
// ends of each tunnel, because the end that can't send is the last to notice.
func (s *Server) tunnelFaults(ctx context.Context, key api.Key) []finding.Finding {
	machine := key.Name
	if !s.hasTunnels(ctx, machine) {
		return nil
	}
	mine, err := s.tunnelsOf(ctx, machine)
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
	faults := fanout.Map(mine.GetTunnels(), sidesAtOnce, func(t *apiv1.Tunnel) finding.Finding {
		sentence, fix := judge(sideOf(machine, mine, t), s.otherSide(ctx, t.GetMachine(), machine))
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
func (s *Server) hasTunnels(ctx context.Context, machine string) (has bool) {
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		seen, ok := c.See(api.Key{Kind: "Machine", Name: machine})
		has = ok && seen.Object.Status().String("status.wireguard.key") != ""
		return nil
	})
	return has && err == nil
}

func (s *Server) tunnelsOf(ctx context.Context, machine string) (*apiv1.TunnelsResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, sideTimeout)
	defer cancel()
	other, err := s.elsewhere(ctx, machine)
	if err != nil {
		return nil, err
	}
	if other == nil {
		return s.Tunnels(ctx, nil)
	}
	return other.Tunnels(ctx, &apiv1.TunnelsRequest{})
}

// otherSide returns a machine's view of its tunnel to another.
func (s *Server) otherSide(ctx context.Context, machine, to string) side {
	theirs, err := s.tunnelsOf(ctx, machine)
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

// side is the view that one end has of a tunnel.
type side struct {
	machine string
	problem string // why the machine can't answer; empty if it did
	// has says whether the machine has the tunnel. The fields below describe it.
	has    bool
	port   uint32
	heard  time.Duration // time since the other end was last heard; negative if never
	lately bool          // whether that is recent
}

func sideOf(machine string, all *apiv1.TunnelsResponse, t *apiv1.Tunnel) side {
	return side{
		machine: machine, has: true, port: all.GetPort(), lately: t.GetHeard(),
		heard: time.Duration(t.GetHeardMsAgo()) * time.Millisecond,
	}
}

func (s side) hears() bool { return s.has && s.lately }

// judge returns what is wrong with the tunnel between two machines, and a remedy. Both are empty if the tunnel
// works. The fault names the side that doesn't hear the other.
func judge(here, there side) (fault, remedy string) {
	switch {
	case here.problem != "":
		return fmt.Sprintf("%s can't read the state of its tunnel to %s: %s", here.machine, there.machine, here.problem), ""
	case !here.has:
		return fmt.Sprintf("%s has no tunnel to %s yet", here.machine, there.machine), ""
	case here.hears() && (there.problem != "" || there.has && there.hears()):
		return "", ""
	case there.problem != "":
		return fmt.Sprintf("the tunnel between %s and %s fails: %s; %s did not report its side: %s",
			here.machine, there.machine, deaf(here, there), there.machine, there.problem), between(here, there)
	case !there.has:
		return fmt.Sprintf("the tunnel between %s and %s fails on the side of %s, which has no tunnel to %s",
			here.machine, there.machine, there.machine, here.machine), fmt.Sprintf("See `peer why machine/%s`.", there.machine)
	case here.hears():
		return fmt.Sprintf("the tunnel between %s and %s fails on the side of %s: %s, although %s hears %s",
			here.machine, there.machine, there.machine, deaf(there, here), here.machine, there.machine), into(there)
	case there.hears():
		return fmt.Sprintf("the tunnel between %s and %s fails on the side of %s: %s, although %s hears %s",
			here.machine, there.machine, here.machine, deaf(here, there), there.machine, here.machine), into(here)
	}
	return fmt.Sprintf("the tunnel between %s and %s fails on both sides: %s, and %s",
		here.machine, there.machine, deaf(here, there), deaf(there, here)), between(here, there)
}

func deaf(who, whom side) string {
	if who.heard < 0 {
		return fmt.Sprintf("%s has never received anything from %s", who.machine, whom.machine)
	}
	return fmt.Sprintf("%s has received nothing from %s for %s", who.machine, whom.machine, who.heard.Round(time.Second))
}

func into(s side) string {
	return fmt.Sprintf("Allow UDP to port %d of %s.", s.port, s.machine)
}

func between(a, b side) string {
	if a.port == b.port || b.port == 0 {
		return fmt.Sprintf("Allow UDP to port %d between %s and %s.", a.port, a.machine, b.machine)
	}
	return fmt.Sprintf("Allow UDP between port %d of %s and port %d of %s.", a.port, a.machine, b.port, b.machine)
}
