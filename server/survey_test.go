package server

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/explain"
	"starling.dev/starling/internal/finding"
	"starling.dev/starling/kinds"
)

func TestAMemberCausesNoAlertAboutASharedObject(t *testing.T) {
	about := func(kind, namespace, machine string) finding.Finding {
		return finding.Finding{Object: api.Key{Kind: kind, Namespace: namespace, Name: "x"}, Machine: machine}
	}
	in := explain.Input{
		Observed: []finding.Finding{
			about("Site", "shop", "manager"), about("Site", "shop", "member"), about("Pod", "shop", "member"), about("Site", "other", "member"),
		},
		Hidden: func(key api.Key) bool { return key.Namespace == "other" },
	}

	var got []string
	for _, f := range withoutHearsay(in, kinds.Catalog(), func(machine string) bool { return machine == "member" }) {
		got = append(got, f.Object.String())
	}
	if want := []string{"site/shop/x", "machine/member", "pod/shop/x"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
