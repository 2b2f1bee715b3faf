package volumes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/drbd"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

// This file gives package pair the store's records and images.

// pairFile holds the [pair.State] of an image.
const pairFile = "pair.json"

// isPaired reports whether the image may be changed only through its DRBD device.
func (k disk) isPaired() bool {
	_, err := os.Lstat(k.at(pairFile))
	return err == nil
}

// images implements [pair.Records] and [pair.Images].
type images struct {
	store *Store
	cfg   SyncConfig
}

func (i images) Read(key api.Key) (*record.Record, error) { return i.store.name(key).read() }

func (i images) Update(key api.Key, size int64, change func(*record.Record) error) error {
	return i.store.name(key).update(size, change)
}

func (i images) AddImage(key api.Key, l pair.Layout, change func(*record.Record) error) error {
	return i.store.name(key).updateWith(func(k disk) error {
		if err := os.MkdirAll(string(k), 0o700); err != nil {
			return err
		}
		if err := k.createImage(l.Length); err != nil {
			return err
		}
		return cmp.Or(image{k: k}.Save(pair.State{CatchingUp: true}), fsync.Dir(i.store.Dir), fsync.Dir(filepath.Dir(i.store.Dir)))
	}, change)
}

func (i images) Image(key api.Key, name string) pair.Image {
	k := i.store.name(key).disk(&record.Data{Name: name})
	return image{drbd.Device{Dir: string(k), Address: i.cfg.Address, Guard: i.cfg.Guard}, k, &i.store.name(key).unmounts}
}

func (i images) CanPair(v host.Volume) error {
	if err := i.cfg.Check(); err != nil {
		return err
	}
	n := i.store.name(v.Key)
	r, err := n.read()
	if err != nil {
		return err
	}

	home := r.Find(v.ID, record.Home)
	switch {
	case home == nil || n.disk(home).sized():
		return nil
	case n.disk(home).usage() >= v.Size:
		return errors.New("the data is larger than the volume's size; increase that")
	}
	return n.disk(home).room(imageSize(v.Size))
}

func (i images) MakeImage(ctx context.Context, v host.Volume) error {
	n := i.store.name(v.Key)
	var home *record.Data
	err := n.update(0, func(r *record.Record) error {
		if home = r.Find(v.ID, record.Home); home == nil {
			return record.ErrNotHeld
		}
		return cmp.Or(n.disk(home).open(), n.disk(home).thicken())
	})
	if err != nil || n.disk(home).sized() {
		return err
	}
	return n.moveIntoImage(ctx, v, home)
}

// moveIntoImage replaces a closed home that is a plain directory. That is set aside.
func (n *volumeDir) moveIntoImage(ctx context.Context, v host.Volume, home *record.Data) error {
	if err := n.receiving.take(ctx); err != nil {
		return err
	}
	defer n.receiving.release()
	var d *record.Data
	if err := n.update(v.Size, func(r *record.Record) error { d = r.Add("", record.Partial); return nil }); err != nil {
		return err
	}

	k := n.disk(d)
	err := k.limit(v.Size, true)
	if err == nil {
		_, err = (&mirror.Target{Dir: k.data()}).Clone(ctx, n.disk(home).data())
	}
	if err = cmp.Or(err, mirror.Sync(k.data())); err != nil {
		return errors.Join(fmt.Errorf("copy its files into an image: %w", err), n.discard(d.Name, func(*record.Data) bool { return true }))
	}
	return n.update(0, func(r *record.Record) error {
		old, next := r.Named(home.Name), r.Named(d.Name)
		next.Volume, next.Role, next.Claim, next.Closed = old.Volume, old.Role, old.Claim, true
		old.Role = record.Aside
		return nil
	})
}

// image implements [pair.Image].
type image struct {
	drbd.Device
	k        disk
	unmounts *atomic.Int64
}

func (i image) Load() (s pair.State, err error) {
	raw, err := os.ReadFile(i.k.at(pairFile))
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err == nil {
		err = json.Unmarshal(raw, &s)
	}
	if err != nil {
		return pair.State{}, fmt.Errorf("read %s: %w", i.k.at(pairFile), err)
	}
	return s, nil
}

func (i image) Save(s pair.State) error {
	if s == (pair.State{}) {
		i.EndWriteThrough()
		return cmp.Or(os.RemoveAll(i.k.at(pairFile)), fsync.Dir(string(i.k)))
	}
	raw, _ := json.MarshalIndent(s, "", "\t") // it is plain data
	return fsync.Replace(i.k.at(pairFile), raw)
}

func (i image) Layout() pair.Layout {
	return pair.Layout{Length: i.k.length("image"), Overhead: i.k.overhead()}
}

func (i image) SetLayout(l pair.Layout) error {
	// That also fills the holes that DRBD punches while it catches up. A copy with holes is better than none.
	if err := i.k.reserveImage(l.Length); err != nil && i.k.length("image") < l.Length {
		return err
	}
	if l.Overhead != i.k.overhead() {
		if err := fsync.Replace(i.k.at("overhead"), strconv.AppendInt(nil, l.Overhead, 10)); err != nil {
			return err
		}
	}
	return i.Refit()
}

func (i image) Unmount() error {
	if i.k.device() != "" {
		_ = mirror.Sync(i.k.at("fs")) // it fails if the device was fenced
	}
	i.unmounts.Add(1)
	defer i.unmounts.Add(1) // for the readers that begin meanwhile
	return i.k.unmountEverywhere()
}

// whileMounted calls read, which reads a home by its path. It fails if a pair has unmounted that meanwhile, since the files would
// only seem deleted.
func (n *volumeDir) whileMounted(k disk, read func() error) error {
	before := n.unmounts.Load()
	err := n.mount(k)
	if err == nil {
		err = read()
	}
	if n.unmounts.Load() != before {
		return errors.New("the volume has changed its device or its machine meanwhile; try again")
	}
	return err
}
