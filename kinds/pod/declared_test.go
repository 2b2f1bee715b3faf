package pod

import (
	"errors"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
)

// A Compose file that only sets the interval of the image's check keeps the image's start period.
func TestTheImagesCommandKeepsItsStartPeriod(t *testing.T) {
	checkStartPeriod(t, imageProbe(ImageCommand))
}

func TestTheImagesStartPeriodEndsWithTheFirstSuccess(t *testing.T) {
	checkStartPeriod(t, imageProbe(ImageCheck))
}

func imageProbe(fromImage string) Probe {
	probe := Probe{Name: ProbeReadiness, Image: fromImage, Period: time.Minute, Timeout: time.Second, Failures: 3, Successes: 1}
	return probe.With(host.Healthcheck{Test: []string{"CMD", "check"}, Interval: time.Minute, StartPeriod: 10 * time.Minute})
}

func checkStartPeriod(t *testing.T, probe Probe) {
	now := time.Unix(0, 0)

	failuresUntilVerdict := func(p *Pulse) (n int) {
		for news := false; !news; n++ {
			now = now.Add(time.Minute)
			_, news = p.Note(ProbeReadiness, now, errors.New("not yet"))
		}
		return n
	}

	pulse := NewPulse("app", []Probe{probe}, now)
	if n := failuresUntilVerdict(pulse); n != 13 || StartTime([]Probe{probe}) < 13*time.Minute {
		t.Errorf("it fails after %d minutes, and announces %s", n, StartTime([]Probe{probe}))
	}

	pulse.Note(ProbeReadiness, now, nil)
	if n := failuresUntilVerdict(pulse); n != 3 {
		t.Errorf("after the start, it fails after %d minutes", n)
	}
}

func TestOwnCheckInheritsWhatItDoesNotSet(t *testing.T) {
	own := Probe{Exec: []string{"own"}, Period: time.Second, Timeout: time.Minute, Failures: 3}
	own.Inherit = []string{"timeout", "failures", "startPeriod"}
	got := own.With(host.Healthcheck{Test: []string{"CMD", "image"}, Interval: time.Hour, Retries: 5, StartPeriod: 10 * time.Second})

	if got.Exec[0] != "own" || got.Period != time.Second || got.Timeout != time.Minute || got.Failures != 5 || got.StartFailures() != 15 {
		t.Errorf("got %+v", got)
	}
}

func TestOwnStartPeriodEndsWithTheFirstSuccess(t *testing.T) {
	at := "spec.containers.app.probes.readiness."
	checkStartPeriod(t, Probes(api.Fields{
		at + "period": `"1m"`, at + "startPeriod": `"10m"`, at + "failures": "3", at + "successes": "1",
	}, "app")[0])
}
