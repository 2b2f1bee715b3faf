package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

// maxPause limits how long pods are paused for a snapshot.
const maxPause = 10 * time.Second

var errLongPause = fmt.Errorf("it would pause the pods for more than %s; see `peer explain volume.spec.snapshot`", maxPause)

// held is a volume whose home is this machine, with its data.
type held struct {
	host.Volume
	n    *volumeDir
	data *record.Data
}

func (s *Store) held(v host.Volume, d *record.Data) held { return held{v, s.name(v.Key), d} }

func (h held) disk() disk { return h.n.disk(h.data) }

// paused calls do while no pod writes to some volumes. They must be sorted by their keys.
func (s *Store) paused(ctx context.Context, homes []held, do func(context.Context) error) error {
	var pods []string
	for _, h := range homes {
		if err := h.n.starting.take(ctx); err != nil {
			return err
		}
		defer h.n.starting.release()

		r, err := h.n.read()
		d := r.Named(h.data.Name)
		if d == nil || d.Role != record.Home {
			return cmp.Or(err, record.ErrNotHeld)
		}
		pods = append(pods, d.Users...)
	}
	if len(pods) == 0 {
		return do(ctx)
	}
	return s.pause(ctx, pods, do)
}

// pause calls do while some pods are paused. They go on after maxPause, also if do has not returned yet; it then fails.
func (s *Store) pause(ctx context.Context, pods []string, do func(context.Context) error) error {
	if err := s.pausing.take(ctx); err != nil {
		return err
	}
	defer s.pausing.release()
	limited, cancel := context.WithTimeoutCause(ctx, maxPause, errLongPause)
	defer cancel()

	pods = slices.Compact(slices.Sorted(slices.Values(pods)))
	resume := sync.OnceValue(func() (err error) {
		for _, id := range pods {
			err = errors.Join(err, s.Pause(context.WithoutCancel(ctx), id, false))
		}
		return err
	})

	var err error
	for _, id := range pods {
		if err == nil {
			err = s.Pause(limited, id, true)
		}
	}
	if err == nil {
		stop := context.AfterFunc(limited, func() { _ = resume() }) // the call below gets the error
		err = do(limited)
		if !stop() {
			err = context.Cause(limited)
		}
	}
	return errors.Join(err, resume())
}
