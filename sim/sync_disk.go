package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/feature/volumes/pair/pairtest"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

// syncDisk holds the volumes of a machine if [Config.Sync] is set. It implements [pair.Records] and [pair.Images].
type syncDisk struct {
	tasks
	keys   []api.Key // of the records
	images []*image
}

// image is the model of DRBD, with commands that take time.
type image struct {
	*pairtest.Image
	disk *syncDisk
	key  api.Key
	// name is that of the data in the record, and dir its mount's source.
	name, dir string
	// watched is the life of the peer that watches the device, or 0.
	watched int
	// history is the one that the blocks belong to.
	history *history
	// excuse names the faults by which the disk has lost writes without a trace; see check_sync.go.
	excuse string
	// chosen is the disk that the image was when a person last asked to recover from it.
	chosen string
}

func (i *image) String() string { return i.disk.m.name + ":" + i.key.Name + "/" + i.name }

func (k *syncDisk) record(key api.Key) *record.Record {
	if !slices.Contains(k.keys, key) {
		k.keys = append(k.keys, key)
	}
	return k.m.host.volumes.Record(key)
}

func cloneRecord(r *record.Record) *record.Record {
	c := *r
	c.Claims, c.Data = maps.Clone(r.Claims), nil
	for _, d := range r.Data {
		same := *d
		same.Users = slices.Clone(d.Users)
		c.Data = append(c.Data, &same)
	}
	return &c
}

func (k *syncDisk) Read(key api.Key) (*record.Record, error) { return cloneRecord(k.record(key)), nil }

func (k *syncDisk) Update(key api.Key, size int64, change func(*record.Record) error) error {
	return k.update(key, pair.Layout{Length: size}, pair.State{}, change)
}

func (k *syncDisk) AddImage(key api.Key, l pair.Layout, change func(*record.Record) error) error {
	return k.update(key, l, pair.State{CatchingUp: true}, change)
}

func (k *syncDisk) update(key api.Key, l pair.Layout, state pair.State, change func(*record.Record) error) error {
	unlock, _ := k.lock(context.Background(), recordLock(key)) // that context never ends
	defer unlock()
	stored := k.record(key)
	next := cloneRecord(stored)
	if err := change(next); err != nil {
		return err
	}

	for _, d := range next.Data {
		i, old := k.image(key, d.Name), stored.Named(d.Name)
		if old == nil {
			old, i.State = &record.Data{}, state
			_ = i.Image.SetLayout(l) // a new image has no fault
		}
		d.Users = old.Users // pods release it without the lock
		k.m.w.pairs.check.recorded(i, old, d)
	}
	*stored = *next
	return nil
}

func recordLock(key api.Key) string { return "record " + key.String() }

func (k *syncDisk) Image(key api.Key, name string) pair.Image { return k.image(key, name) }

func (k *syncDisk) CanPair(host.Volume) error { return nil }

func (k *syncDisk) MakeImage(ctx context.Context, _ host.Volume) error {
	k.work()
	return ctx.Err()
}

// image returns the image of some data, which it creates if needed.
func (k *syncDisk) image(key api.Key, name string) *image {
	for _, i := range k.images {
		if i.name == name && i.key == key {
			return i
		}
	}
	i := &image{disk: k, key: key, name: name, dir: fmt.Sprintf("/%s/%s", key, name)}
	i.Image = &pairtest.Image{Network: &k.m.w.pairs.network, Machine: k.m.index, InUse: func() bool { return i.user() != nil }}
	k.images = append(k.images, i)
	return i
}

// work takes the time of a command. Faults like to strike then.
func (k *syncDisk) work() {
	p := k.m.w.pairs
	took := p.random.Between(time.Millisecond, 40*time.Millisecond)
	if p.w.faulty && p.random.Chance(p.weather.slow) {
		took = p.random.About(3 * time.Second)
	}
	if p.w.faulty && p.random.Chance(p.weather.ambush) {
		p.w.after(0, p.strike)
	}
	k.sleep(took)
}

// cutPower drops the devices, and a part of each cache.
func (k *syncDisk) cutPower() {
	p := k.m.w.pairs
	for _, i := range k.images {
		p.check.losesPower(i)
		i.CutPower(pairtest.BlockSet(p.random.Uint32() & p.random.Uint32()))
	}
}

// wipe removes the images of a machine that is off.
func (k *syncDisk) wipe() {
	for _, i := range k.images {
		k.m.w.pairs.check.harmed[i.key] = true
	}
	k.images = nil
}

// backUp returns a function that puts the present volumes back while the machine is off.
func (k *syncDisk) backUp() (restore func()) {
	records, images, stored := map[api.Key]*record.Record{}, []image{}, []pairtest.Stored{}
	for _, key := range k.keys {
		records[key] = cloneRecord(k.record(key))
	}
	for _, i := range k.images {
		images, stored = append(images, *i), append(stored, i.Stored)
	}

	return func() {
		k.wipe()
		k.m.host.volumes.Wipe()
		for key, r := range records { // the order has no effect
			*k.record(key) = *r
		}
		for n, old := range images {
			i := k.image(old.key, old.name)
			i.Stored, i.history, i.excuse = stored[n], old.history, old.excuse
			i.CutPower(0)
			k.m.w.pairs.check.restored(i)
		}
	}
}

// user returns the running or frozen container that has mounted the image, or nil.
func (i *image) user() (newest *container) {
	for _, in := range i.disk.m.host.pods { // the order has no effect
		uses := slices.ContainsFunc(in.mounts(), func(m host.Mount) bool { return m.Source == i.dir })
		if c := in.containers["app"]; uses && (newest == nil || c.status.PID > newest.status.PID) {
			newest = c
		}
	}
	return newest
}

func (i *image) Run(c pair.Command) error {
	w := i.disk.m.w
	i.disk.work()
	err := errSimulated
	if c == pair.Flush || !w.faulty || !w.pairs.random.Chance(w.pairs.weather.failing) {
		err = i.Image.Run(c)
	}
	w.say("%s: %s: %v", i, c, err)
	if err == nil {
		w.pairs.check.ran(i, c)
	}
	i.disk.sleep(time.Millisecond)
	return err
}

func (i *image) Connect(l pair.Link) error {
	i.disk.work()
	i.disk.m.w.say("%s: connect", i)
	i.disk.m.w.pairs.check.connects(i, l)
	return i.Image.Connect(l)
}

func (i *image) UUIDs() (pair.UUIDs, error) {
	i.disk.work()
	return i.Image.UUIDs()
}

func (i *image) Save(s pair.State) error {
	i.disk.work()
	if i.disk.m.disk.Full {
		return errSimulated
	}
	i.disk.m.w.detail("%s: save %+v", i, s)
	return i.Image.Save(s)
}

func (i *image) Unmount() error {
	i.disk.work()
	i.awaitThaw()
	return i.Image.Unmount()
}

func (i *image) awaitThaw() {
	_ = i.disk.await(context.Background(), func() bool { return !i.Hangs() }) // that context never ends
}
