package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/volumetest"
	"starling.dev/starling/lifecycle"
)

// copyZones returns the letters of the machines that have copies of the volume, sorted.
func (s scenario) copyZones(letters string) string {
	var got []string
	for _, name := range volumeOn(s.running()[0]).Status.Strings("status.copied") {
		got = append(got, string(letters[name[1]-'1']))
	}
	slices.Sort(got)
	return strings.Join(got, "")
}

// aroundTheData returns letters that put the volume and its copies into the zone a, and the other machines into the given ones.
func (s scenario) aroundTheData(others string) (letters string) {
	v := volumeOn(s.machines[0])
	for _, m := range s.machines {
		if v.Wants(m.name) {
			letters += "a"
		} else {
			letters, others = letters+others[:1], others[1:]
		}
	}
	return letters
}

// setCopies applies the volume with a number of copies, and waits for its rounds.
func (s scenario) setCopies(copies int) {
	s.apply(s.machines[0], fmt.Sprintf("{kind: Volume, name: data, spec: {copies: %d, every: 10s, onLoss: failover}}", copies))
	s.runFor(time.Minute)
}

func (s scenario) wantCopies(letters, want string) {
	s.t.Helper()
	if got := s.copyZones(letters); got != want {
		s.t.Fatalf("the current copies are in the zones %q, want %q", got, want)
	}
}

// blockRounds lets no round from the volume's home reach a zone. It returns the home.
func (s scenario) blockRounds(letters string, zone byte) *machine {
	home := s.machines[volumeOn(s.machines[0]).Home()[1]-'1']
	reach := home.host.volumes.Reach
	home.host.volumes.Reach = func(name string) *volumetest.Disk {
		if letters[name[1]-'1'] == zone {
			return nil
		}
		return reach(name)
	}
	return home
}

// writesOn returns how many writes the newest data on a machine has.
func writesOn(m *machine) (writes int) {
	for _, content := range m.host.volumes.Dirs { // the order has no effect
		writes = max(writes, content.Writes)
	}
	return writes
}

const mountingApp = "{kind: Deployment, name: app, spec: {" + mounting + "}}"

func TestNewCopiesTakeAZoneEach(t *testing.T) {
	const letters = "aaabbbc"
	s := newScenario(t, len(letters), noPods)
	s.setZones(letters)
	s.apply(s.machines[0], "{kind: Volume, name: data, spec: {copies: 2}}")
	home := string(letters[volumeOn(s.machines[0]).Home()[1]-'1'])
	if got, want := s.copyZones(letters), strings.Replace("abc", home, "", 1); got != want {
		t.Errorf("the copies are in the zones %s, want %s", got, want)
	}
}

func TestCopiesStayCurrentWhileZonesChange(t *testing.T) {
	for _, copies := range []int{1, 2} {
		t.Run(fmt.Sprint(copies), func(t *testing.T) {
			s := newScenario(t, copies+2, failing+mountingApp)
			s.setCopies(copies)
			letters := s.aroundTheData("b")
			home := s.blockRounds(letters, 'b')
			s.setZones(letters)
			s.wantCopies(letters, strings.Repeat("a", copies))

			written := writesOn(home)
			s.runFor(20 * time.Second) // two rounds
			for _, name := range volumeOn(home).Status.Strings("status.copied") {
				if got := writesOn(s.machines[name[1]-'1']); got < written || got == 0 {
					t.Errorf("%s has %d of the first %d writes", name, got, written)
				}
			}

			home.cutPower()
			s.want(1, 2)
		})
	}
}

func TestAPersonMovesACopyAndTheVolumeOutlivesItsZone(t *testing.T) {
	s := newScenario(t, 5, failing+mountingApp)
	letters := s.aroundTheData("abc")
	s.setZones(letters)
	says(t, s.why(s.machines[0], "volume/data"), "notice CopiesInOneZone", "all its copies are in the zone a", "raise copies by one")

	s.setCopies(2)
	s.setCopies(1)
	says(t, s.why(s.machines[0], "volume/data"), "!CopiesInOneZone")
	s.switchOffZone(letters, 'a')
	s.want(1, 2)
}

func TestFewerCopiesKeepTheOneThatIsComplete(t *testing.T) {
	s := newScenario(t, 3, failing+mountingApp)
	letters := s.aroundTheData("b")
	home := s.blockRounds(letters, 'b')
	s.setZones(letters)
	s.setCopies(2)
	s.setCopies(1)
	if v := volumeOn(home); v.Wants(s.machines[strings.Index(letters, "b")].name) {
		t.Errorf("the volume has the status %v", v.Status)
	}

	home.cutPower()
	s.want(1, 2)
}

func TestAFullMachineInAnotherZoneGetsAnotherChance(t *testing.T) {
	s := newScenario(t, 4, failing+mountingApp)
	letters := s.aroundTheData("ab")
	far := s.machines[strings.Index(letters, "b")]
	far.host.volumes.Full = true
	s.setZones(letters)
	s.setCopies(2)
	s.wantCopies(letters, "aa")

	far.host.volumes.Full = false
	s.setCopies(1)
	s.setCopies(2)
	s.wantCopies(letters, "ab")
}

func TestAFullMachineMakesWayForAnotherInItsZone(t *testing.T) {
	for full := range 2 {
		s := newScenario(t, 7, failing+mountingApp)
		letters := s.aroundTheData("aaabb")
		s.machines[[]int{strings.Index(letters, "b"), strings.LastIndex(letters, "b")}[full]].host.volumes.Full = true
		s.setZones(letters)
		s.setCopies(2)
		s.wantCopies(letters, "ab")
	}
}

func TestAMemberGetsNoPreferenceForItsZone(t *testing.T) {
	s, anchor, member := rankedScenario(t, noPods)
	s.setZones("aab")
	for i := range 12 {
		s.apply(anchor, fmt.Sprintf("{kind: Volume, name: v%d, spec: {copies: 1}}", i))
	}
	spared := func(o *lifecycle.Object) bool {
		v := volume.Of(o)
		return v.Status.Has("status.copied") && !v.Wants(member.name)
	}
	if !slices.ContainsFunc(anchor.core.Cluster(nil).Objects("Volume"), spared) {
		t.Error("the member has the data of every volume")
	}
}

func TestALostNearCopyIsReplacedAsWithoutZones(t *testing.T) {
	replacement := func(labelled bool) string {
		s := newScenario(t, 7, failing+mountingApp)
		if labelled {
			s.setZones(s.aroundTheData("aaaab"))
		}
		lost := volumeOn(s.machines[0]).Status.Strings("status.copies")[0]
		s.machines[lost[1]-'1'].cutPower()
		s.runFor(6 * time.Minute)

		copies := volumeOn(s.running()[0]).Status.Strings("status.copied")
		if len(copies) != 1 || copies[0] == lost {
			t.Fatalf("after the loss of %s, the copies are on %v", lost, copies)
		}
		return copies[0]
	}

	if with, without := replacement(true), replacement(false); with != without {
		t.Errorf("the copy goes to %s with zones, and to %s without", with, without)
	}
}

func TestAPersonMovesACopyBesideAVolumeWithoutCopies(t *testing.T) {
	withCache := strings.Replace(mountingApp, "mounts: {", "mounts: {cache: {volume: cache, path: /cache}, ", 1)
	s := newScenario(t, 3, "{kind: Volume, name: cache}\n---\n"+failing+withCache)
	letters := s.aroundTheData("b")
	s.setZones(letters)

	s.setCopies(2)
	s.setCopies(1)
	s.wantCopies(letters, "b")
}

func TestAPersonMovesACopyToAThirdZone(t *testing.T) {
	s := newScenario(t, 4, failing+mountingApp)
	letters := s.aroundTheData("bc")
	s.setZones(letters)
	s.setCopies(2)
	s.setCopies(3)
	s.setCopies(2)
	s.wantCopies(letters, "bc")
}

func TestFewerCopiesDropAnIncompleteOneThatComesFirst(t *testing.T) {
	s := newScenario(t, 3, failing+mountingApp)
	s.setCopies(2)
	copies := volumeOn(s.machines[0]).Status.Strings("status.copies")
	letters := []byte("aaa")
	letters[copies[0][1]-'1'] = 'b'
	s.blockRounds(string(letters), 'b')
	s.runFor(time.Minute)

	s.setCopies(1)
	if got := volumeOn(s.machines[0]).Status.Strings("status.copies"); !slices.Equal(got, copies[1:]) {
		t.Errorf("of the copies on %v, that on %v remains, although no round reaches the first", copies, got)
	}
}

func TestANearCopyThatBecomesTheHomeIsReplacedAsWithoutZones(t *testing.T) {
	replacement := func(labelled bool) string {
		s := newScenario(t, 7, failing+mountingApp)
		if labelled {
			s.setZones(s.aroundTheData("aaaab"))
		}
		s.machines[volumeOn(s.machines[0]).Home()[1]-'1'].cutPower()
		s.runFor(3 * time.Minute)

		copies := volumeOn(s.running()[0]).Status.Strings("status.copied")
		if len(copies) != 1 {
			t.Fatalf("after the failover, the copies are on %v", copies)
		}
		return copies[0]
	}

	if with, without := replacement(true), replacement(false); with != without {
		t.Errorf("the copy goes to %s with zones, and to %s without", with, without)
	}
}
