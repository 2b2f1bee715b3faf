package udpstream

import (
	"testing"
	"time"
)

func TestQueueDropsTheOldestInsteadOfGrowing(t *testing.T) {
	q, now := newQueue(), time.Unix(1, 0)
	datagram := make([]byte, 60000)
	for i := range 100 {
		datagram[0] = byte(i)
		q.push(datagram, len(datagram), now)
	}
	for want := 100 - maxBatches; want < 100; want++ {
		if got := q.pop(now).frames[lengthSize]; int(got) != want {
			t.Fatalf("got datagram %d, want %d", got, want)
		}
	}
	if !q.isEmpty() {
		t.Error("the queue holds more than its limit")
	}
}

func TestOnlyASmallBacklogMayWaitLong(t *testing.T) {
	q, start := newQueue(), time.Unix(1, 0)
	q.push(make([]byte, 148), 148, start)
	if q.pop(start.Add(3*time.Second)) == nil {
		t.Error("a handshake was dropped during a dial")
	}

	q.push(make([]byte, 40000), 1000, start)
	q.push(make([]byte, 1000), 1000, start.Add(maxDelay))
	if b := q.pop(start.Add(2 * maxDelay)); b.count != 1 {
		t.Errorf("got a batch of %d datagrams, want only the recent one", b.count)
	}
}

func TestSenderPausesWhileDatagramsWaitOnTheWay(t *testing.T) {
	var deadline time.Time
	w := newWindow(func(at time.Time) error {
		deadline = at
		return nil
	})
	at := func(ms int64) time.Time { return time.UnixMilli(1000 + ms) }

	w.send(1, at(0))
	w.acknowledge(1, at(200))
	if !deadline.IsZero() {
		t.Error("an idle connection has a deadline")
	}

	w.send(10, at(1000))
	w.send(10, at(1250))
	if w.isFull(at(1290)) || !w.isFull(at(1310)) {
		t.Error("want a pause from 100 ms beyond the round trip of 200 ms")
	}
	for _, useless := range []uint64{1, 22} {
		w.acknowledge(useless, at(1310))
	}
	if !w.isFull(at(1310)) || !deadline.Equal(at(1000).Add(deadAfter)) {
		t.Error("an old or impossible acknowledgement counts")
	}

	w.acknowledge(11, at(1400))
	if w.isFull(at(1400)) || !deadline.Equal(at(1400).Add(deadAfter)) {
		t.Error("an acknowledgement neither ends the pause nor extends the deadline")
	}
}
