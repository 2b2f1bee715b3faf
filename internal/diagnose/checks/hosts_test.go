package checks

import (
	"testing"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/netstack/site"
)

func TestAHostWithAnotherNumberIsNoMisspelling(t *testing.T) {
	reads(t, UnknownHosts([]site.Site{{Hosts: []string{"c22.test"}}}, site.Report{UnknownHosts: []string{"c27.test"}}))
}

func TestAnUnknownHostFollowsOtherNotices(t *testing.T) {
	found := UnknownHosts([]site.Site{{Hosts: []string{"shop.test"}}}, site.Report{UnknownHosts: []string{"www.shop.test"}})
	list := finding.Rank([]finding.Finding{observe.Decode(found[0]), {Severity: finding.Notice, Sentence: "firewall"}})
	if list[0].Sentence != "firewall" {
		t.Errorf("got %v", list)
	}
}
