package diagnose

import (
	"fmt"
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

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
