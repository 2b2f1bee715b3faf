package logs

import (
	"sync"
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

const (
	// batchBytes is the size from which a batch is sent at once. Each line counts with lineBytes beside its text.
	batchBytes = 256 << 10
	// batchDelay is the longest time that a line waits for others.
	batchDelay = 5 * time.Millisecond
)

// InBatches calls read, and sends the lines that it finds as batches, in their order. While send blocks, read waits too. The lines from
// before an error of read are still sent, and nothing is sent after InBatches has returned.
func InBatches(send func(*apiv1.LogLine) error, read func(add func(*apiv1.LogLine) error) error) error {
	b := &batcher{send: send}
	err := read(b.add)
	if unsent := b.flush(); err == nil {
		return unsent
	}
	return err
}

type batcher struct {
	send func(*apiv1.LogLine) error

	mu    sync.Mutex // guards the fields below, and is held while sending
	lines []*apiv1.LogLine
	bytes int
	due   *time.Timer // runs while there are lines
	err   error       // of the first failed send
}

func (b *batcher) add(l *apiv1.LogLine) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	if len(b.lines) == 0 {
		b.due = time.AfterFunc(batchDelay, func() { _ = b.flush() }) // the next call returns the error
	}
	b.lines = append(b.lines, l)
	b.bytes += len(l.GetLine()) + lineBytes
	if b.bytes >= batchBytes {
		b.sendLines()
	}
	return b.err
}

func (b *batcher) flush() error {
	b.mu.Lock()
	defer b.mu.Unlock()

	if len(b.lines) > 0 {
		b.sendLines()
	}
	return b.err
}

func (b *batcher) sendLines() {
	b.due.Stop()
	if b.err == nil {
		b.err = b.send(apiv1.PackLines(b.lines))
	}
	clear(b.lines)
	b.lines = b.lines[:0]
	b.bytes = 0
}
