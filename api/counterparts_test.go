package api_test

import (
	"strings"
	"testing"
)

// The names of kinds in other systems lead to the corresponding kind here, or to a hint. They never
// hide a kind.
func TestCounterparts(t *testing.T) {
	all := builtin
	for word, want := range map[string]string{
		"ReplicaSets": "Deployment", "deploy": "Deployment", "svc": "Service", "nodes": "Machine", "po": "Pod",
		"Ingress": "Site", "ingresses": "Site", "NetworkPolicies": "Allow", "crds": "Kind",
	} {
		if k, ok, _ := all.Counterpart(word); !ok || k.Name != want {
			t.Errorf("%s is %q, want %s", word, k.Name, want)
		}
		if said := all.Unknown(word); !strings.Contains(said, "Starling's equivalent is "+want) {
			t.Errorf("%s: %s", word, said)
		}
	}
	for word, want := range map[string]string{"ns": "is Namespace", "PinnedDeployment": "use a Deployment", "events": "`peer events`"} {
		if said := all.Unknown(word); !strings.Contains(said, want) {
			t.Errorf("%s: %q lacks %q", word, said, want)
		}
	}
	if said := all.Unknown("Podd"); !strings.Contains(said, "did you mean Pod?") {
		t.Errorf("a word that is misspelt: %s", said)
	}
	for _, k := range all.Kinds() {
		for _, word := range k.Aliases {
			if other, ok := all.KindByName(word); ok {
				t.Errorf("%q is a kind itself, %s", word, other.Name)
			}
		}
	}
}
