package network

import (
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/crdt"
)

// For a while after its start, a peer doesn't treat machines as silent that it hasn't heard yet. A machine that
// was heard and is gone is silent at once.
func TestWhoIsSilentToAPeerThatHasJustBegun(t *testing.T) {
	b := newBeginning()
	one, two := crdt.MachineID{1}, crdt.MachineID{2}
	if b.silent(one, true) || b.waits {
		t.Error("a machine that is alive is silent, or waited for")
	}
	if b.silent(two, false) || !b.waits {
		t.Error("a machine that was not heard yet is silent, or not waited for")
	}
	if !b.silent(one, false) {
		t.Error("a machine that was heard and is gone is not silent")
	}
	b.at = b.at.Add(-2 * settleTime)
	if !b.silent(two, false) {
		t.Error("a machine that was never heard is not silent in the end")
	}
}

// A machine that answers again is in doubt until its peer has had time to report which of its pods still run.
func TestReturnedMachineIsInDoubtForAWhile(t *testing.T) {
	b, id := newBeginning(), crdt.MachineID{1}
	if b.doubts(id, false) || b.waits {
		t.Error("a machine that was never lost is in doubt")
	}
	if !b.doubts(id, true) {
		t.Error("a lost machine is not in doubt")
	}
	if !b.doubts(id, false) || !b.waits {
		t.Error("a machine that has just returned is not in doubt, or not looked at again")
	}
	b.lost[id] = b.lost[id].Add(-2 * settleTime)
	if b.doubts(id, false) {
		t.Error("a machine that returned long ago is in doubt")
	}
}

// While a machine is lost, nothing may happen that makes the follower look at it.
func TestDoubtBeginsAtTheReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, id := newBeginning(), crdt.MachineID{1}
		b.doubts(id, true)
		<-time.After(10 * settleTime)
		if !b.doubts(id, false) {
			t.Error("a machine that has just returned is not in doubt")
		}
	})
}
