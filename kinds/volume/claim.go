package volume

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/internal/fields"
)

// claim is a [host.Claim] as the log has it.
type claim struct {
	Machine    string `path:"machine"`
	Fence      int64  `path:"fence"`
	Term       int64  `path:"term"`
	Generation int64  `path:"generation"`
	Change     int64  `path:"change"`
	Round      int64  `path:"round"`
	Leased     bool   `path:"leased"`
	// Note begins with [syncNote] if the claim is synchronous, and ends with [lossNote] if it has a loss.
	Note string `path:"note"`
}

// syncNote marks a synchronous claim in the log. Released peers would refuse a claim with another field.
const syncNote = "sync;"

// lossNote is the format of a [host.Loss] in the log, after lossMark. Released peers pass it on as a part of the note.
const (
	lossMark = " (loss "
	lossNote = "%s %d %d %d %d)"
)

func lossSuffix(l host.Loss) string {
	if l.Machine == "" {
		return ""
	}
	return lossMark + fmt.Sprintf(lossNote, l.Machine, l.Term, l.Generation, l.Copied, l.Seconds)
}

// cutLoss splits a note from the log. It only cuts what [lossSuffix] writes, so that all releases derive the same reads from any note.
func cutLoss(whole string) (note string, l host.Loss) {
	note, fields, found := strings.Cut(whole, lossMark)
	if !found {
		return whole, host.Loss{}
	}
	_, err := fmt.Sscanf(fields, lossNote, &l.Machine, &l.Term, &l.Generation, &l.Copied, &l.Seconds)
	if err != nil || api.CheckName(l.Machine) != nil || note+lossSuffix(l) != whole {
		return whole, host.Loss{}
	}
	return note, l
}

// maxCount bounds the numbers of a claim, so that a later claim can exceed them.
const maxCount = 1 << 62

func claimOf(c host.Claim) claim {
	if c.Sync {
		c.Note = syncNote + c.Note
	}
	return claim{
		Machine: c.Machine, Fence: c.Fence, Term: c.Term, Generation: c.Generation,
		Change: c.Change, Round: c.Round, Leased: c.Leased, Note: c.Note + lossSuffix(c.Loss),
	}
}

// parse is the inverse of [claimOf]. It returns the zero claim if a number is out of bounds.
func (c claim) parse() host.Claim {
	if max(c.Term, c.Generation, c.Change) > maxCount {
		return host.Claim{}
	}

	note, sync := strings.CutPrefix(c.Note, syncNote)
	note, loss := cutLoss(note)
	return host.Claim{
		Machine: c.Machine, Fence: c.Fence, Term: c.Term, Generation: c.Generation,
		Change: c.Change, Round: c.Round, Leased: c.Leased, Note: note, Sync: sync, Loss: loss,
	}
}

// readClaim returns one of status.claims.
func readClaim(c fields.VolumeStatusClaim) host.Claim {
	return claim{
		Machine: c.Machine(), Fence: c.Fence(), Term: c.Term(), Generation: c.Generation(),
		Change: c.Change(), Round: c.Round(), Leased: c.Leased(), Note: c.Note(),
	}.parse()
}

// claimOn returns the outputs that publish the claim on a machine's disk.
func claimOn(machine string, c host.Claim) claimsStatus {
	return claimsStatus{Claims: map[string]claim{machine: claimOf(c)}}
}
