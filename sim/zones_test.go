package sim

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/wire"
)

const (
	leasedPod = "{kind: Pod, name: app, spec: {onLoss: failover, " + plain + "}}"
	noPods    = "{kind: Config, name: unused}"
)

// setZones labels the machines one after the other, each with its letter. A dash stands for no label.
func (s scenario) setZones(letters string) {
	for i, zone := range strings.Split(letters, "") {
		if zone != "-" {
			s.write(s.ranks.manager(s.running()[0]), zoneEdit(s.machines[i], zone))
		}
	}
	s.runFor(time.Minute)
}

// wantVoters checks the letters of the voters, sorted, and that the set stays as it is.
func (s scenario) wantVoters(letters, want string) {
	s.t.Helper()
	before := s.running()[0].core.Voters()
	var got []string
	for _, id := range before.Machines() {
		got = append(got, string(letters[s.byID[id].index]))
	}
	slices.Sort(got)
	if strings.Join(got, "") != want {
		s.t.Errorf("the voters are in the zones %v, want %s", got, want)
	}

	s.runFor(2 * time.Minute)
	if now := s.running()[0].core.Voters(); !now.Equal(before) || s.violation != nil {
		s.t.Errorf("the voters went from epoch %d to %d at rest; %v", before.Epoch, now.Epoch, s.violation)
	}
}

// switchOffZone cuts the power of all machines with a letter.
func (s scenario) switchOffZone(letters string, zone byte) {
	for i, m := range s.machines {
		if letters[i] == zone {
			m.cutPower()
		}
	}
}

func TestVotersSpreadOverZonesWhileALeaseIsHeld(t *testing.T) {
	for letters, want := range map[string]string{
		"-----": "-----", "aaabb": "aaabb", "ab---": "---ab", "aabc": "abc", "aaabc": "abc", "aaabbc": "aabbc",
		"aaaaaaabc": "abc", "aaaaabbbc": "aaabbbc", "aaaaaaabbcc": "aaabbcc",
	} {
		t.Run(letters, func(t *testing.T) {
			s := newScenario(t, len(letters), leasedPod)
			s.runFor(time.Minute)
			s.setZones(letters)
			s.wantVoters(letters, want)
			s.want(1, 1)
		})
	}
}

func TestTheMajorityOutlivesEachZone(t *testing.T) {
	const letters = "aaabc"
	for _, zone := range []byte("abc") {
		s := newScenario(t, len(letters), leasedPod)
		s.setZones(letters)
		starts := 1
		if letters[s.hosts()[0].index] == zone {
			starts++
		}
		s.switchOffZone(letters, zone)
		s.want(1, starts)
	}
}

func TestNoVoterResignsWhileAnotherIsSilent(t *testing.T) {
	const letters = "aaabc"
	s := newScenario(t, len(letters), noPods)
	s.machines[4].cutPower()
	s.setZones(letters)
	s.wantVoters(letters, letters)
	says(t, s.why(s.machines[0], "machine/m1"), "notice VotersInOneZone", "in the zone a are 3 of the 5 voters")

	s.machines[4].start()
	s.runFor(time.Minute)
	s.wantVoters(letters, "abc")
	if why := s.why(s.machines[0], "machine/m1"); strings.Contains(why, "VotersInOneZone") {
		t.Error(why)
	}
}

func TestSeatsReturnWhenTheZonesNoLongerAllowASpread(t *testing.T) {
	s := newScenario(t, 5, noPods)
	s.setZones("aaabc")
	s.setZones("----b")
	s.wantVoters("aaabb", "aaabb")
}

func TestTheZoneOfAMemberDoesNotCountForTheVoters(t *testing.T) {
	s := scenarioOf(t, Config{Seed: 1, Peers: 10, Duration: time.Minute, Calm: true, Members: true})
	s.runFor(time.Minute)
	before := s.machines[0].core.Voters()
	letters := ""
	for _, m := range s.machines {
		switch {
		case !m.core.Trust().IsManager(m.id):
			letters += "c"
		case m.index == 0:
			letters += "b"
		default:
			letters += "a"
		}
	}
	s.setZones(letters)
	if now := s.machines[0].core.Voters(); !now.Equal(before) || len(now.Seats) < 4 || !strings.Contains(letters, "c") {
		t.Errorf("with the zones %s, %d voters became %d", letters, len(before.Seats), len(now.Seats))
	}
}

// reportLevel makes a machine restart, and report a feature level.
func (s scenario) reportLevel(old *machine, level int64) {
	s.hooks.config = func(m *machine, cfg *peer.Config, _ *peer.Recovery) {
		if m != old {
			return
		}
		kind := cfg.Kinds["Machine"].Kind
		kind.Loops = slices.Clone(kind.Loops)
		for i := range kind.Loops {
			kind.Loops[i].Steps = slices.Clone(kind.Loops[i].Steps)
			for j, step := range kind.Loops[i].Steps {
				if step.Name == "inventory" {
					kind.Loops[i].Steps[j].Do = withLevel(step, level)
				}
			}
		}
		compiled, err := registry.Compile(kind)
		if err != nil {
			s.t.Fatal(err)
		}
		cfg.Kinds = maps.Clone(cfg.Kinds)
		cfg.Kinds["Machine"] = compiled
	}
	old.kill()
	old.start()
	s.runFor(time.Minute)
}

func withLevel(step lifecycle.Step, reported int64) func(context.Context, lifecycle.Host, lifecycle.Inputs) (lifecycle.Outputs, error) {
	return func(ctx context.Context, h lifecycle.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
		out, err := step.Do(ctx, h, in)
		out[level.Field] = api.Int(reported)
		return out, err
	}
}

func TestNoVoterResignsWhileAnotherLacksItsRegisters(t *testing.T) {
	const letters = "aaaaabc"
	s := newScenario(t, len(letters), noPods)
	s.runFor(time.Minute)
	s.hooks.send = func(from *machine, e wire.Envelope) []wire.Envelope {
		if _, asks := e.Message.(wire.CopyAsk); asks && from == s.machines[6] {
			return nil
		}
		return []wire.Envelope{e}
	}
	s.setZones(letters)
	s.wantVoters(letters, "aaaabc")

	s.hooks.send = nil
	s.runFor(2 * time.Minute)
	s.wantVoters(letters, "abc")
}
