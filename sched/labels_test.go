package sched

import "testing"

func TestHostnameIsALabelThatPodsRequireOrExclude(t *testing.T) {
	machines := []Machine{
		{Name: "m1", Standing: "ready"},
		{Name: "m2", Standing: "ready", Labels: map[string]string{"zone": "dmz"}},
		{Name: "m3", Standing: "ready", Labels: map[string]string{LabelHostname: "other"}},
	}

	for want, need := range map[string]Need{
		"m1": {Exclude: map[string][]string{"zone": {"dmz"}, LabelHostname: {"other"}}, Previous: "m2"},
		"m2": {Require: map[string]string{LabelHostname: "m2"}, Previous: "m1"},
		"m3": {Require: map[string]string{LabelHostname: "other"}},
		"":   {Require: map[string]string{LabelHostname: "m3"}},
	} {
		if p := Place(need, machines); p.Machine != want {
			t.Errorf("got %+v, want %q", p, want)
		}
	}
}
