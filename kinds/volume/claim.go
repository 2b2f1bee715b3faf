package volume

import (
	"strconv"
	"strings"

	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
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
	// Note begins with [syncNote] if the claim is synchronous, and ends with its [failoverMark] and its [host.Losses].
	// Released peers pass all of them on.
	Note string `path:"note"`
}

// syncNote marks a synchronous claim in the log. Released peers would refuse a claim with another field.
const syncNote = "sync;"

// failoverMark precedes [host.Claim.Failovers] in a note, unless that is 0.
const failoverMark = "; failover "

// cutFailovers splits a note without losses.
func cutFailovers(whole string) (note string, failovers int64) {
	note, number, _ := strings.Cut(whole, failoverMark)
	count, err := strconv.ParseUint(number, 10, 31)
	if err != nil {
		return whole, 0
	}
	return note, int64(count)
}

// maxCount bounds the numbers of a claim, so that a later claim can exceed them.
const maxCount = 1 << 62

func claimOf(c host.Claim) claim {
	if c.Sync {
		c.Note = syncNote + c.Note
	}
	if c.Failovers > 0 {
		c.Note += failoverMark + strconv.FormatInt(c.Failovers, 10)
	}
	return claim{
		Machine: c.Machine, Fence: c.Fence, Term: c.Term, Generation: c.Generation,
		Change: c.Change, Round: c.Round, Leased: c.Leased, Note: c.Note + string(c.Losses),
	}
}

// parse is the inverse of [claimOf]. It returns the zero claim if a number is out of bounds.
func (c claim) parse() host.Claim {
	if max(c.Term, c.Generation, c.Change) > maxCount {
		return host.Claim{}
	}

	note, sync := strings.CutPrefix(c.Note, syncNote)
	note, losses := host.CutLosses(note)
	note, failovers := cutFailovers(note)
	return host.Claim{
		Machine: c.Machine, Fence: c.Fence, Term: c.Term, Generation: c.Generation,
		Change: c.Change, Round: c.Round, Leased: c.Leased, Note: note, Sync: sync, Losses: losses, Failovers: failovers,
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
