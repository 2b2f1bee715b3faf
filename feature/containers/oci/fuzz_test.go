package oci

import (
	"reflect"
	"testing"
)

// FuzzParseRecord parses labels that anyone may have put on a container.
func FuzzParseRecord(f *testing.F) {
	f.Add("pod", "app", "3", "1", `{"signal":"TERM","grace":"1s"}`, `{"cpu":5}`, "2026-01-02T03:04:05.6Z", `{"code":137}`)
	f.Fuzz(func(t *testing.T, pod, container, generation, restarts, stop, given, started, exit string) {
		rec, ok := parseRecord("id", map[string]string{
			labelPod: pod, labelContainer: container, labelGeneration: generation, labelRestarts: restarts, labelStop: stop,
			labelGiven: given, labelStarted: started, labelExit: exit,
		})
		if !ok {
			return
		}
		want := record{ID: rec.ID, PodID: rec.PodID, Container: rec.Container, Generation: rec.Generation, Restarts: rec.Restarts, Stop: rec.Stop, Given: rec.Given}
		if again, ok := parseRecord("id", want.labels()); !ok || !reflect.DeepEqual(again, want) {
			t.Fatalf("read as %+v, and from its own labels as %+v", want, again)
		}
	})
}
