package vault

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/retry"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// Follower keeps a vault in step with the log. All fields but Now and Writing are required.
type Follower struct {
	*Vault
	Core *peer.Driver
	// Ask asks the other machines for some values of a secret, and returns the salted values as they arrive.
	Ask func(ctx context.Context, key api.Key, refs []string) iter.Seq[[]byte]
	// Fetched is called when a value has arrived.
	Fetched func()
	Log     *slog.Logger
	// Now returns the time by which the values of deleted secrets expire. The default is [time.Now].
	Now func() time.Time
	// Writing must be held from reading a secret until its change is written. Its new values are stored first.
	Writing sync.Mutex

	// allowed says which values this machine keeps, as Run has last seen it.
	allowed atomic.Pointer[allowance]
}

const (
	// pause is the time between two looks at the log. A burst of turns leads to one.
	pause = 50 * time.Millisecond
	// maxRetry limits the backoff for values that no reachable machine has.
	maxRetry = 30 * time.Second
	// expiryLook is the time between two looks at the deleted secrets whose values are still kept.
	expiryLook = time.Minute
	// MaxAsked limits the references in one call of Ask.
	MaxAsked = 64
	// MaxAnswer is the number of bytes of values after which an answer to Ask ends.
	MaxAnswer = secret.MaxValue / 8
)

// Run fetches and erases values until the context ends.
func (f *Follower) Run(ctx context.Context) error {
	var version uint64
	var allowed allowance
	var again <-chan time.Time
	due, failed, retries := map[api.Key]bool{}, map[api.Key]bool{}, 0
	retaining := map[api.Key]bool{}
	expiry := time.NewTicker(expiryLook)
	defer expiry.Stop()

	for syncs.After(ctx, pause) {
		turned, all := f.Core.TurnedHere(), false
		_ = f.Core.Query(ctx, func(c *peer.Core) { // after an error, the next turn repeats it
			if now := allowanceOf(c.Cluster(nil), c.Self().Name); !now.equals(allowed) {
				allowed, version, retries = now, 0, 0
				f.allowed.Store(&now)
			}
			version, all = c.Changes(secret.Key("", "").Kind, version, func(key api.Key, _ *lifecycle.Object) { due[key], retries = true, 0 })
		})
		var held map[api.Key][]string
		if all {
			held = f.List()
			for key := range held {
				due[key] = true
			}
		}
		for key := range due {
			var err error
			retains := false
			if allowed.keeps(key) {
				retains, err = f.Sync(ctx, key)
			} else if !all || len(held[key]) > 0 {
				err = f.Erase(key, f.List()[key]...)
			}
			if retains {
				retaining[key] = true
			}
			if err != nil {
				f.Log.Debug("a secret is not up to date", "object", key, "error", err)
				failed[key], again = true, time.After(retry.Delay(pause, maxRetry, retries+1))
			}
		}
		clear(due)
		select {
		case <-ctx.Done():
		case <-turned:
		case <-expiry.C:
			due, retaining = retaining, due
		case <-again:
			due, failed, retries = failed, due, retries+1
		}
	}
	return nil
}

// Refs returns the references that the log has for a secret.
func (f *Follower) Refs(ctx context.Context, key api.Key) (Refs, error) {
	var r Refs
	if err := f.Core.Query(ctx, func(c *peer.Core) { r = RefsOf(c.Incarnations(key)) }); err != nil {
		return Refs{}, err
	}

	retained, _ := r.Split(f.now())
	for _, ref := range retained {
		if _, held := f.Get(key, ref); held {
			r.Retained = append(r.Retained, ref)
		}
	}
	return r, nil
}

func (f *Follower) now() time.Time {
	if f.Now == nil {
		return time.Now()
	}
	return f.Now()
}

// Sync erases the values of a secret that have expired or that this machine doesn't use, and fetches the missing ones. retains reports
// whether others have yet to expire.
func (f *Follower) Sync(ctx context.Context, key api.Key) (retains bool, err error) {
	r, err := f.Refs(ctx, key)
	retained, erased := r.Split(f.now())
	err = errors.Join(err, f.Erase(key, erased...))
	if len(erased) > 0 && len(retained)+len(r.Kept) == 0 && len(f.List()[key]) > 0 {
		err = errors.Join(err, f.eraseUnwritten(ctx, key))
	}

	allowed := f.allowance()
	kept, unused := allowed.split(key, r, r.Kept)
	retained, unusedRetained := allowed.split(key, r, retained)
	err = errors.Join(err, f.eraseUnused(ctx, key, r, slices.Concat(unused, unusedRetained)))

	slices.Reverse(kept) // the current values first
	for some := range slices.Chunk(kept, MaxAsked) {
		_, failed := f.fetch(ctx, key, some, func(i Item) error {
			defer f.Fetched()
			return f.Put(i)
		})
		err = errors.Join(err, failed)
	}
	for some := range slices.Chunk(retained, MaxAsked) {
		_, _ = f.fetch(ctx, key, some, func(i Item) error { return f.Put(i) }) // no pod waits for them, and the next look tries again
	}
	return len(retained) > 0, err
}

// allowance returns what this machine keeps, as Run has last seen it.
func (f *Follower) allowance() allowance {
	if allowed := f.allowed.Load(); allowed != nil {
		return *allowed
	}
	return allowance{}
}

// eraseUnused erases values that no spec on this machine names. It spares those of a pod's earlier revisions: a container may still run
// with them, so the masks of its output need them.
func (f *Follower) eraseUnused(ctx context.Context, key api.Key, r Refs, unused []string) error {
	if len(unused) == 0 {
		return nil
	}

	var names []string
	if err := f.Core.Query(ctx, func(c *peer.Core) { names = namedEarlierOn(c, key, c.Self().Name) }); err != nil {
		return err
	}
	_, unused = allowance{used: map[api.Key][]string{key: names}}.split(key, r, unused)
	return f.Erase(key, unused...)
}

// eraseUnwritten erases the values of a deleted secret that never reached the log, because their write was interrupted.
func (f *Follower) eraseUnwritten(ctx context.Context, key api.Key) error {
	if !f.Writing.TryLock() { // the writer may be waiting for a machine that waits for this one
		return errors.New("a secret is being written")
	}
	defer f.Writing.Unlock()
	if r, err := f.Refs(ctx, key); err != nil || len(r.Kept)+len(r.Retained) > 0 {
		return err
	}
	return f.Erase(key, f.List()[key]...)
}

// Read returns an item. If it has not arrived yet, Read asks the other machines, unless its namespace rules this one out.
// They decide whether a member uses it, since Run may not have seen a new pod yet.
func (f *Follower) Read(ctx context.Context, key api.Key, ref string) (Item, error) {
	if err := f.checkNamespace(key); err != nil {
		return Item{}, err
	}

	// Only Run stores it, which orders that with the deletion of the secret.
	return f.fetch(ctx, key, []string{ref}, func(Item) error { return nil })
}

// All returns the items of all secrets. It fails if a current one is unavailable.
func (f *Follower) All(ctx context.Context) (items []Item, err error) {
	all := map[api.Key]Refs{}
	err = f.Core.Query(ctx, func(c *peer.Core) {
		for _, o := range c.Objects(secret.Key("", "").Kind) {
			all[o.Key] = RefsOf(c.Incarnations(o.Key))
		}
	})
	if err != nil {
		return nil, err
	}
	for key, r := range all {
		for _, ref := range r.Kept {
			if item, err := f.Read(ctx, key, ref); err == nil {
				items = append(items, item)
			} else if slices.Contains(slices.Collect(maps.Values(r.Current)), ref) {
				return nil, err
			}
		}
	}
	return items, nil
}

// fetch passes the items that the vault lacks to arrived. It returns the last item that it found.
func (f *Follower) fetch(ctx context.Context, key api.Key, refs []string, arrived func(Item) error) (item Item, err error) {
	missing := slices.DeleteFunc(slices.Clone(refs), func(ref string) (held bool) {
		item, held = f.Get(key, ref)
		return held
	})
	if len(missing) == 0 {
		return item, nil
	}
	for salted := range f.Ask(ctx, key, slices.Clone(missing)) {
		item = Item{key, salted}
		if i := slices.Index(missing, item.Ref()); i >= 0 && len(salted) <= saltSize+secret.MaxValue {
			err, missing = arrived(item), slices.Delete(missing, i, i+1)
		}
		if err != nil || len(missing) == 0 {
			return item, err
		}
	}
	return Item{}, api.Errorf(api.ValueUnavailable, "no reachable machine has a value of %s", key)
}
