package facts

import (
	"context"
	"time"
)

const (
	// diskPatience is how long a check waits for disks. Somebody may be waiting for `peer why`.
	diskPatience = time.Second
	// diskHangsAfter is how long a read may take before its disk counts as hung.
	diskHangsAfter = time.Minute
)

// diskReads repeats reads that may block for ever. The zero value is ready for use. It is not for concurrent use.
type diskReads[K comparable, V any] struct{ latest map[K]*diskRead[V] }

// diskRead has its own goroutine, since nothing interrupts a call to a disk that hangs.
type diskRead[V any] struct {
	began time.Time
	done  chan struct{}
	// earlier is the result of the previous read. value is set before done is closed.
	earlier, value V
}

func (r *diskRead[V]) result() (value V, ended bool) {
	select {
	case <-r.done:
		return r.value, true
	default:
		return r.earlier, false
	}
}

// run reads all keys concurrently, and forgets all others. A key that does not answer in time keeps its earlier value, and is not read
// again until it answers.
func (d *diskReads[K, V]) run(ctx context.Context, keys []K, read func(key K, earlier V) V) (values map[K]V, hung []K) {
	ctx, cancel := context.WithTimeout(ctx, diskPatience)
	defer cancel()
	for _, r := range d.begin(keys, read) {
		select {
		case <-r.done:
		case <-ctx.Done():
		}
	}

	values = map[K]V{}
	for _, key := range keys {
		value, ended := d.latest[key].result()
		values[key] = value
		if !ended && time.Since(d.latest[key].began) >= diskHangsAfter {
			hung = append(hung, key)
		}
	}
	return values, hung
}

// begin starts a read of each key that has none running, and returns the new ones.
func (d *diskReads[K, V]) begin(keys []K, read func(K, V) V) (begun []*diskRead[V]) {
	before := d.latest
	d.latest = map[K]*diskRead[V]{}
	for _, key := range keys {
		if d.latest[key] != nil {
			continue
		}

		next := &diskRead[V]{began: time.Now(), done: make(chan struct{})}
		if last := before[key]; last != nil {
			earlier, ended := last.result()
			if !ended {
				d.latest[key] = last
				continue
			}
			next.earlier = earlier
		}

		d.latest[key], begun = next, append(begun, next)
		go func() {
			defer close(next.done)
			next.value = read(key, next.earlier)
		}()
	}
	return begun
}
