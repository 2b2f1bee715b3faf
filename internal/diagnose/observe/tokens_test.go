package observe

import (
	"reflect"
	"testing"

	"starling.dev/starling/internal/diagnose/finding"
)

func TestATokenThatSeveralMachinesReportIsOneFinding(t *testing.T) {
	ending := func(machine, token string) finding.Finding {
		return finding.Finding{Code: finding.TokenEnding, Machine: machine, Details: finding.Details{Check: token}}
	}

	all := []finding.Finding{ending("m3", "ci"), ending("m1", "ci"), ending("m2", "ci"), ending("m3", "bot")}
	got := oncePerToken(all, func(machine string) bool { return machine == "m1" })
	if want := []finding.Finding{ending("m2", "ci"), ending("m3", "bot")}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
