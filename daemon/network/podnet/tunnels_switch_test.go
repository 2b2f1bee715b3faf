package podnet

import (
	"testing"

	"starling.dev/starling/netstack/wireguard"
)

func TestOnlyAChoiceOrAnExemptionLeavesPodTrafficInClear(t *testing.T) {
	for name, c := range map[string]struct {
		choice      *bool
		exempt, lan bool
		want        wireguard.Mode
	}{
		"by default":     {want: wireguard.On},
		"exempt":         {exempt: true, want: wireguard.Auto},
		"exempt, but on": {choice: new(true), exempt: true, want: wireguard.On},
		"off":            {choice: new(false), want: wireguard.Off},
		"in mode lan":    {lan: true, want: wireguard.Off},
	} {
		if got := (TunnelSwitch{LAN: c.lan}).mode(c.choice, c.exempt); got != c.want {
			t.Errorf("%s: got mode %d, want %d", name, got, c.want)
		}
	}
}
