package diagnose

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle/finding"
)

func TestWhatMembersSayOfASharedObjectKeepsThatObjectAndTakesNoOtherID(t *testing.T) {
	about := func(kind, namespace, name, machine string) finding.Finding {
		return finding.Finding{Object: api.Key{Kind: kind, Namespace: namespace, Name: name}, Code: "X", Machine: machine}
	}
	in := explain.Input{
		Observed: append([]finding.Finding{
			about("Site", "shop", "a", "m1"), about("Site", "shop", "a", "manager"), about("Site", "shop", "b", "m1"),
			about("Site", "shop", "b", "m2"), about("Pod", "shop", "x", "m1"), about("Site", "other", "a", "m1"), about("Site", "", "", "m1"),
		}, slices.Repeat([]finding.Finding{about("Site", "shop", "c", "m1")}, 100)...),
		Hidden: func(key api.Key) bool { return key.Namespace == "other" },
	}

	var got []string
	for _, f := range markHearsay(in, kinds.Catalog(), func(machine string) bool { return machine != "manager" }) {
		got = append(got, finding.Problem{Finding: f}.ID())
	}
	want := append(
		[]string{"site/shop/a:X:reported", "site/shop/a:X", "site/shop/b:X:reported", "site/shop/b:X:reported", "pod/shop/x:X", "machine/m1:X"},
		slices.Repeat([]string{"site/shop/c:X:reported"}, 100)...)
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
