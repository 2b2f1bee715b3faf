package client

import (
	"slices"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestFixesSaveTheRulesOfBothFamilies(t *testing.T) {
	got := Fixes(&apiv1.DoctorResponse{Findings: []*apiv1.Finding{
		{Fix: "ufw allow\niptables\nsave"}, {}, {Fix: "ufw allow\nip6tables\nsave"}, {Fix: "ufw allow"},
	}})
	if want := []string{"ufw allow", "iptables", "save", "ip6tables", "save"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
