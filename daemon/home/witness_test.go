package home

import (
	"os"
	"testing"

	"starling.dev/starling/crdt"
)

func TestWitness(t *testing.T) {
	own := crdt.HighWater{Actor: crdt.ActorID{1}, Head: crdt.Head{Seq: 7, Hash: crdt.ID{2}}}
	dir := "/dev/shm/" + t.Name()
	w := newWitness(dir, crdt.MachineID{3})
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if w.path == "" {
		t.Skip("/dev/shm is not in memory")
	}
	w.keep(own)
	if got := newWitness(dir, crdt.MachineID{3}).read(); got != own {
		t.Errorf("kept %+v, read %+v", own, got)
	}
	if got := newWitness(dir, crdt.MachineID{4}).read(); got != (crdt.HighWater{}) {
		t.Errorf("another machine reads %+v", got)
	}
	w.forget()
	if got := w.read(); got != (crdt.HighWater{}) {
		t.Errorf("after a failed commit %+v is read", got)
	}
	onDisk := newWitness("/proc/self", crdt.MachineID{3}) // any file system that isn't in memory
	onDisk.keep(own)
	if got := onDisk.read(); got != (crdt.HighWater{}) {
		t.Errorf("on another file system %+v is read", got)
	}
}
