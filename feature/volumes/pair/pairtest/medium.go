package pairtest

import "errors"

// Blocks holds the number of the last write to each block, or 0.
type Blocks [8]int64

// BlockSet has one bit for each block.
type BlockSet uint8

// AllBlocks is the full set.
const AllBlocks = ^BlockSet(0)

func (b *Blocks) take(from Blocks, set BlockSet) {
	for i := range b {
		if set&(1<<i) != 0 {
			b[i] = from[i]
		}
	}
}

// Fault is a defect of a [Medium].
type Fault int

// The faults.
const (
	Healthy Fault = iota
	FailsFlushes
	FailsAll
)

// ErrIO is the error of a faulty medium.
var ErrIO = errors.New("input/output error")

// Medium is a disk with a volatile cache.
type Medium struct {
	// Cached has the blocks as reads return them, and Durable as a power cut may leave them.
	Cached, Durable Blocks
	Fault           Fault

	dirty BlockSet // for the next flush
}

// Put writes a block into the cache, and reports whether that worked.
func (m *Medium) Put(block int, value int64) bool {
	if m.Fault == FailsAll {
		return false
	}
	m.Cached[block] = value
	m.dirty |= 1 << block
	return true
}

// Flush reports whether the written blocks have become durable. As in Linux, the next flush does not retry them.
func (m *Medium) Flush() bool {
	if m.Fault == Healthy {
		m.Durable.take(m.Cached, m.dirty)
	}
	m.dirty = 0
	return m.Fault == Healthy
}
