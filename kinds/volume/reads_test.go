package volume

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
)

// outputs has the outputs of all steps.
type outputs struct {
	Locate   locateStatus
	Schedule scheduleStatus
	Spread   spreadStatus
	Hold     holdStatus
	Copy     copyStatus
	Send     sendStatus
	Backup   backupStatus
}

func TestTheStructsAgreeWithTheTable(t *testing.T) {
	unlisted := []string{fieldReplaced, fieldConverting, fieldEarly, fieldFirst, fieldLast, fieldRefused}
	for _, path := range unlisted {
		if !slices.Contains(codec.Paths[outputs](), path) {
			t.Errorf("no step writes %s", path)
		}
	}

	unlisted = append(unlisted, "status.loops.volume.failing", "status.loops.volume.drops")
	unlisted = append(unlisted, codec.Paths[Keys]()...)
	err := errors.Join(
		codec.Check[spreadReads](table), codec.Check[holdReads](table), codec.Check[copyReads](table), codec.Check[sendReads](table),
		codec.Check[catchUpReads](table), codec.Check[prefetchReads](table), codec.Check[backupReads](table),
		codec.Check[outputs](table, unlisted...), codec.CheckOwned[outputs](table, loopScheduler),
		codec.CheckOwned[outputs](table, loopVolume), codec.CheckOwned[outputs](table, loopBackup),
	)
	if err != nil {
		t.Error(err)
	}
}

// Peers of all releases hash these bytes.
func TestEmptyDerivedFieldsKeepTheirForm(t *testing.T) {
	got := codec.Encode(derived{location: location{Next: nextHomeAt(Request{})}})
	want := api.Fields{
		"next.machine": `""`, "next.from": `""`, "member": "false", "group": "[]", "running": "[]", "images": "[]", "setbacks": "0",
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAClaimSurvivesTheLog(t *testing.T) {
	want := host.Claim{Machine: "m1", Fence: 1, Term: 2, Generation: 3, Change: 4, Round: 5, Leased: true, Note: "from a copy", Sync: true}
	want.Losses = want.Losses.With(host.Loss{Volume: "ab", Machine: "m-3", Term: 1, Generation: 2, Copied: 1_800_000_000, Seconds: 42})
	published := Read(api.Key{}, "", nil, codec.Encode(claimOn("m2", want))).Claim
	read := Read(api.Key{}, "", codec.Encode(newestClaim{claimOf(want)}), nil).Claim
	if published != want || read != want {
		t.Errorf("the status has %+v, and the reads %+v; want %+v", published, read, want)
	}
}

// A peer that knows no loss reads the note whole, and both have to hash the same bytes.
func TestEveryNoteKeepsItsBytes(t *testing.T) {
	for _, note := range []string{
		"", "a (loss m1 1 2 3 4)", "sync; (loss m1 1 2 3 4)", "a (loss m1 01 2 3 4)", "a (loss m1 1 2 3 4) b", " (loss ",
	} {
		if got := claimOf(claim{Machine: "m1", Note: note}.parse()).Note; got != note {
			t.Errorf("%q becomes %q", note, got)
		}
	}
}
