package pairtest

import (
	"slices"

	"starling.dev/starling/feature/volumes/pair"
)

// Write is a durable write of one block.
type Write struct {
	Block int
	Value int64
	// Through means that it bypasses the caches. Otherwise an fsync follows it, which waits only for the primary's disk.
	Through bool
	// Done is called with the outcome, unless the power fails first.
	Done func(isAcknowledged bool)
}

// request is a write on its way.
type request struct {
	Write
	isSubmitted, isSent bool
	// local and remote say which disks have it.
	local, remote bool
}

// Write begins a write to the device, or to a plain image.
func (i *Image) Write(w Write) {
	if !i.status.Primary {
		w.Done(i.State == pair.State{} && i.Put(w.Block, w.Value) && i.Flush())
		return
	}
	r := &request{Write: w}
	i.requests = append(i.requests, r)
	if !i.status.Frozen && len(i.requests) == 1 {
		i.submit(r)
	}
}

// IsWriting reports whether a write has not ended yet.
func (i *Image) IsWriting() bool { return len(i.requests) > 0 }

// store writes to the attached disk. An error detaches that.
func (i *Image) store(block int, value int64, through bool) bool {
	if i.hasDisk() && (!i.Put(block, value) || (through && !i.Flush())) {
		i.setDisk(pair.Diskless)
	}
	return i.hasDisk()
}

func (i *Image) submit(r *request) {
	i.unflushed |= 1 << r.Block
	if i.hasDisk() && i.Fault != FailsAll {
		i.meta.active = i.unflushed | i.dirty
	}
	r.isSubmitted, r.local = true, i.store(r.Block, r.Value, r.Through)
}

// advance moves the requests on. Each trip over the network takes one call.
func (i *Image) advance() {
	if i.status.Frozen {
		return
	}
	i.requests = slices.DeleteFunc(i.requests, func(r *request) bool {
		if !r.isSubmitted {
			i.submit(r)
		}
		switch {
		case !i.replicates():
			r.remote = false
			i.giveUpCopy()
		case !i.isLinked():
			return false
		case !r.isSent:
			i.send(r)
			return false
		}
		r.Done((r.local || r.remote) && (r.Through || i.fsync()))
		return true
	})
}

func (i *Image) send(r *request) {
	other := i.peer
	other.setOther(i.status.Disk)
	r.isSent = true
	if !i.hasDisk() && other.status.Disk != pair.UpToDate {
		return
	}

	r.remote = other.store(r.Block, r.Value, r.Through)
	if !r.local {
		other.mark(1 << r.Block)
	}
}

func (i *Image) fsync() bool {
	if i.hasDisk() && !i.Flush() {
		i.setDisk(pair.Diskless)
	}
	return i.hasDisk() || (i.replicates() && i.status.Other == pair.UpToDate)
}

// barrier makes the other end flush the writes that have ended. It confirms that even if the flush fails.
func (i *Image) barrier() {
	if i.unflushed == 0 || len(i.requests) > 0 || !i.isLinked() {
		return
	}
	if other := i.peer; other.hasDisk() && other.status.Flushes {
		other.status.Flushes = other.Flush()
	}
	i.unflushed = 0
}
