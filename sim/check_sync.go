package sim

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/feature/volumes/pair/pairtest"
	"starling.dev/starling/kinds/volume/record"
)

// The faults by which a disk loses writes without a trace. Invariant 19 exempts such a disk until its next full copy.
const (
	excuseRestored = "a disk is restored from a backup that is newer than its last stamp"
	excuseFlush    = "a copy fails to flush, and goes down before it has reported that"
)

// history is a sequence of writes. One begins when a person chooses data, or when a volume without sync fails over.
type history struct {
	// acked has the last acknowledged write to each block.
	acked pairtest.Blocks
	// primary is the disk that was promoted last, or nil while sync is off.
	primary *image
}

// syncChecker checks invariant 19, and that no two machines write to one history.
type syncChecker struct {
	w *World
	// writes counts the writes that have begun, and acks the acknowledged ones.
	writes, acks int64
	// registers has the last known value of each volume's register, by ID, and stamps the highest recorded stamp of each disk.
	registers map[string]pair.Register
	stamps    map[string]uint64
	// secrets holds those with which a home has connected.
	secrets map[string]bool
	// harmed holds the volumes of which a disk has failed, or was wiped or restored.
	harmed map[api.Key]bool
	// asking holds since when each volume has been asking for a person, after the storm.
	asking map[api.Key]time.Duration
}

func newSyncChecker(w *World) *syncChecker {
	return &syncChecker{
		w: w, registers: map[string]pair.Register{}, stamps: map[string]uint64{}, secrets: map[string]bool{},
		harmed: map[api.Key]bool{}, asking: map[api.Key]time.Duration{},
	}
}

// recorded follows a change of an image's record.
func (c *syncChecker) recorded(i *image, old, d *record.Data) {
	if d.Role != record.Home || d.Claim.Sync {
		return
	}
	if old.Volume == d.Volume && old.Claim.Term == d.Claim.Term && (old.Role == record.Home || old.Role == record.Copy) {
		if old.Claim.Sync {
			c.w.sometimes("sync is turned off")
			i.history.primary = nil
		}
		return
	}

	if strings.HasPrefix(d.Claim.Note, "failed over") && i.history.primary != nil {
		c.w.fail(19, "%s is a periodic copy, and takes over from the synchronous %s", i, i.history.primary)
	}
	i.history = &history{}
}

func (c *syncChecker) swapped(m *machine, id string, value []byte) {
	var r pair.Register
	_ = json.Unmarshal(value, &r) // an empty register is zero
	if old := c.registers[id]; r.Version != old.Version {
		c.w.say("%s reads %d.%d v%d: home %v, partner %v %v", m.name, r.Term, r.Generation, r.Version, r.Home, r.Partner, r.InSync)
	}
	c.registers[id] = r
	for _, member := range []pair.Member{r.Home, r.Partner} {
		c.stamps[member.Disk] = max(c.stamps[member.Disk], member.Stamp)
	}
}

func (c *syncChecker) imageOf(model *pairtest.Image) *image {
	for i := range c.w.pairs.images {
		if i.Image == model {
			return i
		}
	}
	return nil
}

// connects checks the rule itself. An old secret alone loses no write, since the partner also disconnects before it is recorded.
func (c *syncChecker) connects(i *image, l pair.Link) {
	if !l.Discard && c.secrets[l.Secret] {
		c.w.fail(19, "%s connects with an old secret, so a disk that the register does not name may answer", i)
	}
	c.secrets[l.Secret] = true
}

func (c *syncChecker) resyncing(from, to *pairtest.Image, isFull bool) {
	source, target := c.imageOf(from), c.imageOf(to)
	what := "a copy catches up by its changed blocks"
	if isFull {
		what, target.excuse = "a copy gets all blocks", ""
	} else {
		target.excuse = cmp.Or(target.excuse, source.excuse) // its bitmap may be wrong, too
	}
	c.w.say("%s from %s: %s", target, source, what)
	c.w.sometimes(what)
	target.history = source.history
}

func (c *syncChecker) losesPower(i *image) {
	if s := i.Current(); s.Exists && !s.Flushes && !i.State.Damaged {
		i.excuse = excuseFlush
	}
}

func (c *syncChecker) restored(i *image) {
	if i.State.Stamp >= c.stamps[i.State.Disk] { // plain data has no stamp
		i.excuse = excuseRestored
	}
}

// ran follows a command of DRBD.
func (c *syncChecker) ran(i *image, command pair.Command) {
	if command == pair.Format {
		c.formatted(i)
	}
	if command == pair.Demote && i.user() != nil {
		c.w.fail(19, "%s is demoted under a pod that was not killed", i)
	}
	if command != pair.Promote || !c.isComplete(i, "is promoted") {
		return
	}
	if last := i.history.primary; last != nil && last.disk != i.disk {
		c.w.sometimes("a synchronous copy takes over")
	}
	i.history.primary = i
	for other := range c.w.pairs.images {
		if user := other.user(); other.disk != i.disk && other.history == i.history && user != nil {
			user.supersede(14, i.disk.m)
		}
	}
}

// isComplete checks that a disk durably has each acknowledged write.
func (c *syncChecker) isComplete(i *image, event string) bool {
	if i.history == nil {
		c.w.fail(19, "%s %s, and has never had the data", i, event)
		return false
	}
	switch {
	case i.missing() == 0:
	case i.excuse != "":
		c.w.say("%s has lost writes: %s", i, i.excuse)
		c.w.sometimes("writes are lost: " + i.excuse)
		i.history = &history{}
	default:
		c.w.fail(19, "%s %s, and lacks the acknowledged write %d: it has %v of %v", i, event, i.missing(), i.Durable, i.history.acked)
	}
	return i.missing() == 0
}

// missing returns an acknowledged write that a disk does not have durably, or 0.
func (i *image) missing() int64 {
	for block, acked := range i.history.acked {
		if i.Durable[block] < acked {
			return acked
		}
	}
	return 0
}

// formatted checks that a copy in sync does not give up writes that the home lacks.
func (c *syncChecker) formatted(i *image) {
	d := i.disk.record(i.key).Named(i.name)
	r := c.registers[d.Volume]
	if d.Role != record.Replica || !r.InSync || r.Partner.Machine != i.disk.m.name || i.history == nil {
		return
	}
	if home := i.history.primary; home != nil && home.missing() != 0 {
		c.w.fail(19, "%s discards the write %d, which %s lacks", i, home.missing(), home)
	}
}

// write lets the pod that uses an image begin its next write.
func (c *syncChecker) write(i *image, through bool) {
	user := i.user()
	if user == nil || user.isFrozen || i.IsWriting() || (i.Current().Disk != pair.Diskless && !c.isComplete(i, "is used")) {
		return
	}
	for other := range c.w.pairs.images {
		rival := other.user()
		if other == i || other.history != i.history || rival == nil {
			continue
		}
		rival.supersede(14, i.disk.m)
		if !rival.isFrozen {
			c.w.fail(14, "pods write to both %s and %s", i, other)
		}
	}

	c.writes++
	r, pid := c.w.pairs.random, user.status.PID
	w := pairtest.Write{Block: r.IntN(1 + r.IntN(len(i.Cached))), Value: c.writes, Through: through}
	w.Done = func(isAcknowledged bool) {
		if !isAcknowledged || i.user() != user || user.status.PID != pid {
			return
		}
		c.acks++
		i.history.acked[w.Block] = w.Value
		if next := i.history.primary; next != nil && next != i {
			c.isComplete(next, "has taken over from "+i.String())
		}
	}
	i.Write(w)
}
