package server

import (
	"slices"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestAMemberSpeaksOnlyForItsOwnPods(t *testing.T) {
	var got []string
	m := &memberLines{machine: "m3", pods: map[string]bool{}, placed: func() []string { return []string{"web-0"} }}
	m.next = func(l *apiv1.LogLine) error {
		got = append(got, l.GetPod()+" | "+string(l.GetLine()))
		return nil
	}

	for _, pod := range []string{"web-0", "web-1"} {
		if err := m.take(&apiv1.LogLine{Stream: "stdout", Pod: pod, Container: "app", Line: []byte("hello\nweb-2 | too")}); err != nil {
			t.Fatal(err)
		}
	}
	for _, l := range []*apiv1.LogLine{
		{Stream: "notice", Line: []byte("the lines of m1 are missing")},
		{Stream: "stdout", Pod: "web-1 | ", Container: "app"},
		{Stream: "stdout", Pod: "web-0"},
	} {
		if m.take(l) == nil {
			t.Errorf("%v is accepted", l)
		}
	}

	if want := []string{"web-0 | hello", "web-1@m3 | hello"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
