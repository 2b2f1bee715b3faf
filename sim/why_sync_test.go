package sim

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/diagnose/loss"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer/sources"
)

// listed returns the states that `peer volume ls` gives the home and the first copy.
func (s synced) listed() string {
	key := rpc.KeyTo(s.volume().Key)
	list := []*apiv1.VolumeData{{Key: key, Role: "home"}, {Key: key, Role: "sync copy", Machine: s.spare.name}}
	sources.AddSync(s.running()[0].core, list)
	return list[0].GetSync() + ", " + list[1].GetSync()
}

// bothSay checks the answers about the volume and about its app.
func (s synced) bothSay(parts ...string) {
	s.t.Helper()
	for _, object := range []string{s.volume().Key.String(), "deployment/app"} {
		answer := s.why(s.running()[0], object)
		says(s.t, answer, append(parts, "!seconds of writes", "!rollback")...)
	}
}

func (s synced) wantFate(fate loss.Fate, heir string, lost ...string) {
	s.t.Helper()
	var got loss.Statement
	for _, st := range loss.Predict(s.home.core, lost, loss.Facts{Copies: map[api.Key]map[string]time.Time{}}).Statements {
		if volume.Is(st.Object) {
			got = st
		}
	}
	if got.Fate != fate || got.Heir != heir || !got.CopyTime.IsZero() {
		s.t.Errorf("without %s: %+v; want %s", lost, got, fate)
	}
}

func TestWhyOfSyncIsQuietInAMove(t *testing.T) {
	s := newSynced(t, 1)
	third := s.machines[3-s.home.index-s.spare.index]
	says(t, s.listed(), "in sync, in sync")
	s.wantFate(loss.Back, s.spare.name, s.home.name)
	s.wantFate(loss.Pauses, "", s.spare.name)
	s.wantFate(loss.Stops, "", s.spare.name, third.name)

	s.pairs.network.BlockTime = 2 * time.Second
	s.people.write(s.home, "move", patch(s.volume().Key, volume.FieldRequest, s.volume().Ask(volume.Request{Machine: third.name})))
	for range 45 {
		s.runFor(time.Second)
		for _, problem := range s.home.problems() {
			says(t, problem, api.NoMajority) // only while the new home gets the lease
		}
	}
	s.wantProblems("after a move")
	says(t, s.volume().Home()+" "+s.listed(), third.name+" in sync, behind")
}

func TestWhyOfSyncWithoutAGoodCopy(t *testing.T) {
	s := newSynced(t, 1)
	s.spare.cutPower()
	s.runFor(time.Minute)
	for range 5 { // during retries too
		s.runFor(7 * time.Second)
		says(t, s.onlyCause(), api.MachineSilent, api.VolumeAlone, "!deployment/app")
		says(t, s.listed(), "alone, behind")
	}
	s.bothSay("is alone, since "+s.spare.name, "!critical")

	s.pairs.network.BlockTime = time.Hour
	s.spare.start()
	s.runFor(time.Minute)
	s.wantProblems("while it catches up")
	s.bothSay("is catching up, and has")
	says(t, s.listed(), "catching up, catching up")
	s.wantFate(loss.Waits, "", s.home.name)

	s.runFor(11 * time.Minute)
	says(t, s.onlyCause(), "warning", "SyncStalled", "!deployment/app")

	s.home.cutPower()
	s.runFor(time.Minute)
	s.bothSay("no copy is in sync", "peer volume recover")
	says(t, s.listed(), "unknown, unknown")
}

func TestWhyOfSyncAfterBothLostPower(t *testing.T) {
	s := newSynced(t, 1)
	s.home.cutPower()
	s.spare.cutPower()
	s.home.start()
	s.runFor(2 * time.Minute)
	s.bothSay("it waits for "+s.spare.name, "from the home's data", "!correct it in the image")
	says(t, s.listed(), "!in sync")

	s.request(s.home, volume.Request{Machine: s.home.name, From: "1"})
	s.until(time.Second, s.writes)
}

func TestWhyOfSyncWithOnlyARebootedCopy(t *testing.T) {
	s := newSynced(t, 1)
	s.home.cutPower()
	s.spare.cutPower()
	s.spare.start()
	s.runFor(2 * time.Minute)
	s.bothSay("may lack acknowledged writes", "Bring "+s.home.name+" back", "peer volume recover")
	says(t, s.listed(), "!in sync")

	s.request(s.spare, volume.Request{Machine: s.spare.name, From: "1"})
	s.until(time.Second, s.writes)
}

func TestWhyOfSyncInAConversion(t *testing.T) {
	s := newSynced(t, 1)
	app, pod := keyOf(t, "deployment/app"), s.pods("default")[0].ID
	s.write(s.home, patch(app, "spec.unavailable", "1"))
	s.write(s.home, patch(app, "spec.rollback", `"1s"`))

	for _, sync := range []bool{false, true} {
		edit := patch(app, "spec.volumes.data.sync", api.Bool(sync))
		says(t, s.planOf(edit), "the containers of its pods (1) restart; all at once")

		s.people.write(s.home, "convert", edit)
		s.until(10*time.Millisecond, func() bool {
			says(t, s.why(s.home, app.String()), "!a rollback", "!restored")
			return s.volume().Claim.Sync == sync
		})
		s.runFor(time.Minute)
		s.wantProblems("after a conversion")
		if s.pods("default")[0].ID != pod {
			t.Error("the pod was replaced")
		}
	}
}

func TestAPlanOfSyncNamesThePodsThatMountTheVolume(t *testing.T) {
	s := newSynced(t, 1)
	s.apply(s.home, "{kind: Volume, name: data, spec: {size: 1Gi, copies: 1}}\n---\n{kind: Pod, name: db, spec: {"+mounting+"}}")
	says(t, s.planOf(patch(keyOf(t, "volume/data"), "spec.sync", "true")), "pod/db: its containers restart")
}
