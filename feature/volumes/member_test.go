//go:build system

package volumes

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

// receiver is a store on a small disk of its own, which gets the rounds of a home that is a member.
type receiver struct {
	*Store
	known *Known
	// source is the home's directory.
	source string
}

func receiverOf(t *testing.T, disk string, size int64) *receiver {
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	s, known, source := holding(t)
	known.Wanted, known.Untrusted, known.Live.Size = true, true, size
	dir := t.TempDir()
	must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+disk))
	t.Cleanup(func() { must(t, cmp.Or(Unmount(dir), unix.Unmount(dir, unix.MNT_DETACH))) })
	return &receiver{&Store{Dir: dir, Known: s.Known}, known, source}
}

func (r *receiver) write(t *testing.T, name string, bytes int) {
	content := make([]byte, bytes)
	rand.Read(content)
	must(t, os.WriteFile(filepath.Join(r.source, name), content, 0o600))
}

// round sends the source, and announces a number and a usage that may be false.
func (r *receiver) round(t *testing.T, number, used int64) error {
	announced := round{Volume: r.known.Live.Volume, Number: number, Used: used}
	must(t, r.authorize(t.Context(), crdt.MachineID{}, &announced))
	files, err := mirror.Scan(r.source)
	must(t, err)

	err = r.receive(t.Context(), announced, func(to *mirror.Target, journal string) error {
		down, sending := io.Pipe()
		up, answering := io.Pipe()
		sent := make(chan error)
		go func() {
			err := mirror.Send(up, sending, mirror.Source{Dir: r.source, Files: files, Progress: func(int64, int64) {}})
			sent <- cmp.Or(sending.Close(), up.Close(), err)
		}()
		err := to.Receive(down, answering, func() { down.Close() }, journal)
		return cmp.Or(err, down.Close(), answering.Close(), <-sent)
	})
	return answerFor(err)
}

func TestAMemberCannotEnlargeItsCopy(t *testing.T) {
	const size = 20 << 20
	r := receiverOf(t, "1500m", size)
	for number := range int64(2) {
		must(t, r.round(t, number+1, 800<<20))
		if total, free := space(r.Dir); total-free > imageSize(size)+1<<20 {
			t.Fatalf("a copy of 20Mi takes %dMi", (total-free)>>20)
		}
	}
}

func TestAMembersVolumeIsCopiedAfterItShrank(t *testing.T) {
	r := receiverOf(t, "1500m", 40<<20)
	r.write(t, "f", 30<<20)
	must(t, r.round(t, 1, 30<<20))
	r.known.Live.Size = 1 << 20
	r.write(t, "f", 30<<20)
	must(t, r.round(t, 2, 30<<20))
}

func TestAMemberCannotFillTheDiskWithoutASize(t *testing.T) {
	for name, earlier := range map[string]bool{"the first round": false, "a round with a journal": true} {
		r := receiverOf(t, "20m", 0)
		bytes := 19 << 20
		if earlier {
			must(t, r.round(t, 1, 0))
			bytes /= 2 // the journal takes as much again
		}
		r.write(t, "f", bytes)
		err := r.round(t, 2, 0)
		if total, free := space(r.Dir); api.CodeOf(err) != api.DiskFull || free < spared(total) {
			t.Errorf("%s left %d bytes: %v", name, free, err)
		}
	}
}

func TestAMembersRoundsThatFitAreStored(t *testing.T) {
	r := receiverOf(t, "20m", 0)
	r.write(t, "f", 7<<20)
	must(t, os.Truncate(r.source+"/f", 1<<40))
	must(t, r.round(t, 1, 7<<20))

	must(t, os.Rename(r.source+"/f", r.source+"/g"))
	must(t, r.round(t, 2, 7<<20))

	r.write(t, "g", 7<<20)
	must(t, r.round(t, 3, 7<<20))
}

func TestAMemberCannotSetCopiesAsideForever(t *testing.T) {
	for name, lie := range map[string]func(*host.Claim){
		"a low number": func(*host.Claim) {},
		"a new term":   func(c *host.Claim) { c.Term++ },
	} {
		r := receiverOf(t, "20m", 0)
		var err error
		for range 2 * maxAside {
			lie(&r.known.Live.Claim)
			err = r.round(t, 1, 0)
		}
		if kept := len(r.List(t.Context(), nil)); api.CodeOf(err) != api.DiskFull || kept > maxAside+1 {
			t.Fatalf("with %s, there are %d copies: %v", name, kept, err)
		}

		for i := range 2 {
			must(t, r.Discard(t.Context(), volume.Key("default", "db"), fmt.Sprint(i+1)))
		}
		must(t, r.round(t, 1, 0))
	}
}

func TestASizeThatIsTooSmallLeavesAMembersCopyInPlace(t *testing.T) {
	r := receiverOf(t, "1500m", 0)
	r.write(t, "f", 30<<20)
	must(t, r.round(t, 1, 30<<20))

	r.known.Live.Size = 1 << 20
	err := r.round(t, 2, 30<<20)
	kept, _ := r.name(r.known.Live.Key).read()
	if err == nil || len(kept.Data) != 1 || kept.Data[0].Role != record.Copy {
		t.Errorf("after the round (%v) there are %d copies, and the first has the role %v", err, len(kept.Data), kept.Data[0].Role)
	}
}

func TestAMembersCopyShrinksOnADiskBelowItsReserve(t *testing.T) {
	r := receiverOf(t, "20m", 0)
	r.write(t, "f", 7<<20)
	must(t, r.round(t, 1, 7<<20))
	total, free := space(r.Dir)
	must(t, os.WriteFile(filepath.Join(r.Dir, "other"), make([]byte, free-spared(total)*9/10), 0o600))

	must(t, r.round(t, 2, 7<<20))
	r.write(t, "f", 100)
	must(t, r.round(t, 3, 100))
}

func TestAMembersJournalLeavesTheReserveAlone(t *testing.T) {
	r := receiverOf(t, "40m", 0)
	r.write(t, "f", 7<<20)
	must(t, r.round(t, 1, 7<<20))
	total, free := space(r.Dir)
	must(t, os.WriteFile(filepath.Join(r.Dir, "other"), make([]byte, free-spared(total)-6<<20), 0o600))

	r.write(t, "f", 7<<20)
	if err := r.round(t, 2, 7<<20); api.CodeOf(err) != api.DiskFull {
		t.Errorf("a journal of 7Mi on a disk that can spare 6Mi: %v", err)
	}
}
