package audit_test

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/peer/audit"
)

func newState(t *testing.T) *crdt.State {
	t.Helper()
	people := func(string, string) string { return "" }
	state, err := crdt.NewState(crdt.Config{Owner: people, StepOwner: people})
	if err != nil {
		t.Fatal(err)
	}
	return state
}

// record appends to the trail that the first state knows, and applies the change to all.
func record(machine byte, at time.Time, detail string, states ...*crdt.State) {
	change := audit.Append(states[0], crdt.MachineID{machine}, at)
	change.Author, change.HLC = "user:alice", uint64(at.UnixMilli())<<16
	change.Message = audit.Record{Action: "exec", Detail: detail}.Encode()
	for _, state := range states {
		state.Apply(change, sha256.Sum256(fmt.Append(nil, change)))
	}
}

func TestTrailKeepsEveryRecord(t *testing.T) {
	all, oldDisk := newState(t), newState(t)
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	record(1, noon, "a", all)
	record(1, noon, "b", all)
	record(2, noon, "c", all)
	record(1, noon.Add(time.Hour), "d", all)
	record(1, noon.Add(time.Minute), "e", oldDisk, all)
	record(1, noon.Add(time.Minute), "f", oldDisk, all)

	var got []string
	for _, e := range audit.Read(all) {
		got = append(got, e.Detail+e.Rev.Refused)
	}
	slices.Sort(got)
	if want := strings.Fields("a b c d e f"); !slices.Equal(got, want) {
		t.Errorf("the trail has %q, want %q", got, want)
	}
}

func TestNoKindCanTakeTheNameOfTheTrail(t *testing.T) {
	if _, builtIn := kinds.Catalog().KindByName(audit.Kind); builtIn || api.CustomKind(audit.Kind) == audit.Kind {
		t.Error("a kind can be named", audit.Kind)
	}
}

func FuzzRecord(f *testing.F) {
	f.Add(`{"action":"exec","name":"web","via":"m1"}`)
	for _, escaped := range []string{"\x00", "<", `"`, "\u2028", "\xff"} {
		f.Add(strings.Repeat(escaped, 5000))
	}
	f.Add(strings.Repeat("é", 5000) + "\xff")
	f.Fuzz(func(t *testing.T, text string) {
		r, ok := audit.Decode(text)
		if !ok {
			r = audit.Record{Action: "cp" + text, Kind: text, Namespace: text, Name: text, Detail: text, From: text, Via: text}
		}

		message := r.Encode()
		again, ok := audit.Decode(message)
		if !ok || again.Encode() != message || len(message) > crdt.MaxMessage {
			t.Errorf("%+v becomes %d bytes, and then %+v", r, len(message), again)
		}
	})
}
