package volumes

import (
	"errors"
	"os"
	"path/filepath"

	"starling.dev/starling/feature/volumes/history"
	"starling.dev/starling/kinds/volume/record"
)

// shelf is the space that some histories share: the machine's disk, or the image of data with a size.
type shelf struct {
	// image is the data with a size, or "" for the machine's disk.
	image   disk
	store   string
	holders []holder
}

// holder is data with a history.
type holder struct {
	n *volumeDir
	k disk
}

func (k disk) hasHistory() bool {
	_, err := os.Lstat(filepath.Join(k.root(), historyDir, history.IndexFile))
	return err == nil
}

// shelves returns those with histories that this run of the peer has seen.
func (s *Store) shelves() (list []shelf) {
	machine := shelf{store: s.Dir}
	for _, n := range s.names.Range {
		for k := range n.(*volumeDir).histories.Range {
			switch h := (holder{n.(*volumeDir), k.(disk)}); {
			case !h.k.hasHistory():
			case h.k.sized():
				list = append(list, shelf{image: h.k, store: s.Dir, holders: []holder{h}})
			default:
				machine.holders = append(machine.holders, h)
			}
		}
	}
	if len(machine.holders) > 0 {
		list = append(list, machine)
	}
	return list
}

func (h held) shelf() shelf {
	if k := h.disk(); k.sized() {
		return shelf{image: k}
	}
	return shelf{store: h.n.owner.Dir}
}

// room returns the free bytes, and the unit of the levels below.
func (sh shelf) room() (free, unit int64) {
	if sh.image != "" {
		total, free := space(sh.image.at("fs"))
		beyondSize := total - sizeOfImage(sh.image.length("image"))
		return free + sh.image.length("fs/reserve"), beyondSize / 12
	}
	total, free := space(sh.store)
	if p := poolIn(sh.store); p.device() != "" {
		free = p.available()
	}
	return free, spared(total) / 2
}

// The levels of a shelf's free space, in its unit. A machine counts its disk as full at 2.
const (
	// Below roomToPause, the pods wait until snapshots have gone.
	roomToPause = 3
	// Below roomToYield, snapshots go at once.
	roomToYield = 5
	// Below roomToKeep, they go within a minute, and no timed one is taken.
	roomToKeep = 6
)

func (sh shelf) isBelow(level int64) bool {
	free, unit := sh.room()
	return free < level*unit
}

// freeShare is the budget of the histories on a machine's disk: so many times their space stays free.
const freeShare = 3

func (sh shelf) exceedsBudget() bool {
	free, unit := sh.room()
	return free < roomToKeep*unit || (sh.image == "" && freeShare*sh.bytes() > free)
}

// bytes returns the space of all snapshots but the newest ones.
func (sh shelf) bytes() (bytes int64) {
	for _, h := range sh.holders {
		bytes += h.bytes()
	}
	return bytes
}

func (h holder) bytes() (bytes int64) {
	list, _ := h.n.history(h.k).List() // thin reports the error
	for _, s := range list {
		bytes += s.Own
	}
	return bytes
}

var (
	errDiskShort   = errors.New("the disk of its machine is almost full")
	errVolumeShort = errors.New("it is almost full")
)

// lacksRoomForHistory returns why a snapshot would have to go at once, or nil.
func (h held) lacksRoomForHistory() error {
	switch sh := h.shelf(); {
	case sh.image != "" && (sh.isBelow(roomToKeep) || h.n.isNearlyFull(sh.image, h.Size)):
		return errVolumeShort
	case sh.isBelow(roomToKeep):
		return errDiskShort
	}
	return nil
}

// keepsForHistory reports whether a copy that is no longer needed stays, because it has snapshots from its time as the home.
// All its files then count against the budget. The caller holds mu.
func (n *volumeDir) keepsForHistory(d *record.Data, known Known) bool {
	isCopy := known.role(d) == record.Copy || known.role(d) == record.Partial
	k := n.disk(d)
	if !isCopy || known.Live == nil || d.Volume != known.Live.ID || known.isFork() || known.RuledOut || k.mount() != nil {
		return false
	}
	list, _ := n.history(k).List() // thin reports the error
	free, unit := shelf{store: n.owner.Dir}.room()
	return len(list) > 0 && free >= max(roomToKeep*unit, freeShare*list[len(list)-1].Used)
}
