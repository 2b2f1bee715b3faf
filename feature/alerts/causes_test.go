package alerts

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/lifecycle/finding"
)

// crashBehind returns a crash whose cause is that of another deployment.
func crashBehind(name, server string) finding.Problem {
	p := crash(name)
	p.Root = finding.Root{ID: crash(server).ID(), Text: server + " is down"}
	return p
}

// wantOnly checks that the receiver got one message about one deployment.
func (r *rig) wantOnly(name, state string) {
	r.t.Helper()
	got := strings.Join(r.take(), " ")
	if strings.Count(got, `"id"`) != 1 || !strings.Contains(got, crash(name).ID()+`","state":"`+state) {
		r.t.Fatalf("want only %s %s, got %s", name, state, got)
	}
}

func (r *rig) show(d time.Duration, problems ...finding.Problem) {
	r.problems = problems
	r.run(d)
}

func TestOneCauseSendsOneAlertAndOneEnd(t *testing.T) {
	r := newRig(t, webhook)
	r.show(90*time.Second, crash("api")) // the effect shows first
	r.show(90*time.Second, crashBehind("api", "db"), crash("db"))
	r.wantOnly("db", "firing")

	r.show(time.Hour, crashBehind("api", "db"), crash("db"), crashBehind("web", "db"))
	r.show(time.Minute, crash("api")) // and recovers last
	r.show(time.Hour)
	r.wantOnly("db", "resolved")
}

func TestAnEffectThatOutlastsItsCauseIsAnnounced(t *testing.T) {
	r := newRig(t, webhook+", endAfter: 30m")
	r.show(10*time.Minute, crashBehind("api", "db"), crash("db"))
	r.wantOnly("db", "firing")
	r.show(10*time.Minute, crash("api"))
	r.wantOnly("api", "firing")
}

func TestAnAnnouncedEffectNeitherHidesItsCauseNorEnds(t *testing.T) {
	r := newRig(t, webhook)
	r.show(10*time.Minute, crash("api"))
	r.wantOnly("api", "firing")
	r.show(time.Hour, crashBehind("api", "db"), crash("db"))
	r.wantOnly("db", "firing")
}

func TestAnAlertThatSelectsOnlyTheEffectAnnouncesThat(t *testing.T) {
	r := newRig(t, webhook+", only: [deployment/api]")
	r.show(10*time.Minute, crashBehind("api", "db"), crash("db"))
	r.wantOnly("api", "firing")
}

func TestASilenceCoversEffectsThatAreNoWorse(t *testing.T) {
	r := newRig(t, webhook)
	r.silence(time.Hour, "deployment/db")
	r.show(10*time.Minute, crashBehind("api", "db"), crash("db"))
	r.wantNone()

	mild := crash("db")
	mild.Severity = finding.Warning
	r.show(10*time.Minute, crashBehind("api", "db"), mild)
	r.wantOnly("api", "firing")
}

func TestAnOldFaultHidesNoNewOutageThatItMayExplain(t *testing.T) {
	early, late := crashBehind("api", "mail"), crashBehind("shop", "mail")
	early.Root.Likely, late.Root.Likely = true, true
	r := newRig(t, webhook)
	r.show(time.Hour, early, crash("mail"))
	r.wantOnly("mail", "firing")

	r.silence(time.Hour, "deployment/mail")
	r.show(10*time.Minute, early, crash("mail"), late)
	r.wantOnly("shop", "firing")
}

func TestASilenceCoversALikelyEffectThatBeginsWithItsCause(t *testing.T) {
	r, effect := newRig(t, webhook), crashBehind("api", "db")
	effect.Root.Likely = true
	r.silence(time.Hour, "deployment/db")
	r.show(30*time.Minute, effect, crash("db"))
	r.wantNone()
}

func TestTheEffectsOfADeletionShareOneIDAndOneSilence(t *testing.T) {
	first, worse := crash("shop"), crash("dump")
	first.Root.ID, worse.Root.ID, first.Severity = "deployment/db:", "deployment/db:", finding.Warning
	r := newRig(t, webhook)
	r.silence(time.Hour, "deployment/db")
	r.show(50*time.Minute, first)
	r.wantNone()

	r.show(20*time.Minute, first)
	r.wantOnly("shop", "firing")
	r.show(10*time.Minute, worse, first)
	r.wantOnly("shop", "firing") // now as critical
}

func TestABriefOutageDoesNotRaiseAnOldWarning(t *testing.T) {
	r, old, brief := newRig(t, webhook), crash("mail"), crashBehind("shop", "mail")
	old.Severity, brief.Root.Likely = finding.Warning, true
	r.show(time.Hour, old)
	r.wantOnly("mail", "firing")

	r.show(time.Minute, brief, old)
	r.show(time.Hour, old)
	r.wantNone()
}
