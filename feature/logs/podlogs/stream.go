package podlogs

import (
	"container/heap"
	"context"
	"strconv"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/internal/syncs"
)

const (
	// allPortions is shared by the lines that all logs of a stream have read ahead, and allLines by their longest lines.
	allPortions = 4 << 20
	allLines    = 32 << 20
	// settleFor is how long a line may take from its timestamp to its file. It is also the pause between two rounds.
	settleFor = 100 * time.Millisecond
	// relistEvery is the longest time until a stream notices a changed label, and relistPause the shortest between two lists.
	relistEvery = 10 * time.Second
	relistPause = 500 * time.Millisecond
	busyEvery   = time.Second
)

// Stream sends the selected lines of this machine in the order of time, in the form that package logs describes. It ends when the
// context does, or after the backlog if the query doesn't follow.
func (s *Store) Stream(ctx context.Context, q logs.Query, send func(*apiv1.LogLine) error) (err error) {
	st := &stream{store: s, query: q, send: send, sources: map[string]*source{}, sent: time.Now()}
	until := time.Now()
	if q.Follow {
		if st.watcher, err = s.Watch(); err != nil {
			return err
		}
		defer st.watcher.Close()
	}

	if err := st.backlog(ctx, until); err != nil || !q.Follow {
		return err
	}
	if err := send(&apiv1.LogLine{Stream: logs.StreamLive, TimeNs: until.UnixNano()}); err != nil {
		return err
	}

	st.isLive, st.later = true, q.Since
	if q.Tail != 0 && q.Since.Before(until) { // a pod that gets a label later brings no old lines
		st.later = until
	}
	return st.follow(ctx)
}

type stream struct {
	store   *Store
	query   logs.Query
	send    func(*apiv1.LogLine) error
	watcher *Watcher // nil unless the query follows

	sources map[string]*source // by the ID of the log
	changed <-chan struct{}    // closed when sources is out of date
	listed  time.Time
	later   time.Time // the beginning of the logs that are found after the backlog
	skip    int       // lines before the tail
	sent    time.Time // of the last message
	isLive  bool      // the backlog has been sent
}

// source is a log that is being read.
type source struct {
	log    Log
	reader *oci.LogReader
	since  time.Time     // earlier lines are left out
	lines  []oci.LogLine // selected, and not sent yet
	skip   int           // lines before the log's own tail
	unread bool          // the log may have further lines
}

func (s *stream) backlog(ctx context.Context, until time.Time) error {
	added, err := s.list(ctx)
	if err != nil || len(added) == 0 {
		return err
	}

	total := 0
	find := search{store: s.store, query: s.query, until: until, maxLine: s.maxLine(), busy: func() error { return s.busy(ctx) }}
	for _, src := range added {
		var count int
		if src.reader, count, err = find.start(src.log); err != nil {
			return err
		}
		if s.query.TailEach {
			src.skip = max(0, count-max(0, s.query.Tail))
		} else {
			total += count
		}
	}

	tail := max(0, min(total, s.query.Tail))
	s.skip = total - tail
	if err := s.send(&apiv1.LogLine{Stream: logs.StreamCount, Line: []byte(strconv.Itoa(tail))}); err != nil {
		return err
	}
	_, err = s.round(ctx, until)
	s.skip = 0
	for _, src := range added {
		src.skip = 0
	}
	return err
}

func (s *stream) follow(ctx context.Context) error {
	for pending := true; ; {
		if !pending {
			select {
			case <-s.watcher.Grown:
			case <-s.changed:
			case <-time.After(relistEvery):
			case <-ctx.Done():
			}
		}
		if !syncs.After(ctx, settleFor) {
			return ctx.Err()
		}

		until := time.Now().Add(-settleFor)
		err := s.refresh(ctx)
		if err == nil {
			pending, err = s.round(ctx, until)
		}
		if err != nil {
			return err
		}
	}
}

// refresh notes the logs that have grown, and adds the new ones.
func (s *stream) refresh(ctx context.Context) error {
	for id := range s.watcher.Take() {
		if src := s.sources[id]; src != nil {
			src.unread = true
		}
	}

	pause := relistEvery
	select {
	case <-s.changed:
		pause = relistPause
	default:
	}
	if time.Since(s.listed) < pause {
		return nil
	}

	added, err := s.list(ctx)
	for _, src := range added {
		src.since = s.later
		if src.reader, err = s.store.Seek(ctx, src.log, s.later); err != nil {
			break
		}
		src.reader.Follow(true)
	}
	return err
}

// list updates the sources, and returns the new ones, which have no reader yet.
func (s *stream) list(ctx context.Context) (added []*source, err error) {
	s.changed, s.listed = s.store.Changed(), time.Now()
	list, err := s.store.List(ctx, s.query.Selects)
	if err != nil {
		return nil, err
	}

	before := s.sources
	s.sources = map[string]*source{}
	for _, l := range list {
		if s.query.Container != "" && l.Container != s.query.Container {
			continue
		}
		src := before[l.ID()]
		if src == nil {
			src = &source{unread: true}
			added = append(added, src)
		}
		src.unread = src.unread || l.Ended != src.log.Ended
		l.raw = s.query.Raw
		src.log, s.sources[l.ID()] = l, src
	}
	return added, nil
}

// round sends the lines up to a moment. pending says that later ones have been read, or are expected.
func (s *stream) round(ctx context.Context, until time.Time) (pending bool, err error) {
	var due byTime
	offer := func(src *source) error {
		err := s.fill(ctx, src, until)
		if len(src.lines) > 0 && !isLater(src.lines[0], until) {
			heap.Push(&due, src)
		} else {
			pending = pending || src.unread || len(src.lines) > 0
		}
		return err
	}
	for _, src := range s.sources {
		if err := offer(src); err != nil {
			return false, err
		}
	}

	for len(due) > 0 {
		src := heap.Pop(&due).(*source)
		if err := s.emit(src); err != nil {
			return false, err
		}
		if err := offer(src); err != nil {
			return false, err
		}
	}
	return pending, nil
}

// fill reads until a source has a selected line, or has none up to a moment.
func (s *stream) fill(ctx context.Context, src *source, until time.Time) error {
	portion := min(allPortions/len(s.sources), 64<<10) + 1
	for beyond := false; len(src.lines) == 0 && src.unread && !beyond; {
		if s.watcher != nil {
			if err := s.watcher.Add(src.log); err != nil {
				return err
			}
		}

		src.lines, src.reader.MaxLine = nil, s.maxLine()
		lines, state, err := s.store.Read(src.log, src.reader, portion, !s.query.Follow || src.log.Ended)
		if err != nil {
			return err
		}
		src.unread, beyond = state != oci.LogAtEnd, state == oci.LogWaiting

		for _, line := range lines {
			beyond = beyond || isLater(line, until)
			if !line.At.Before(src.since) && matches(s.query, line) {
				src.lines = append(src.lines, line)
			}
			if err := s.busy(ctx); err != nil {
				return err
			}
		}
		if err := s.busy(ctx); err != nil {
			return err
		}
	}
	return nil
}

// maxLine leaves room for the part that takes a line over the limit.
func (s *stream) maxLine() int { return min(allLines/len(s.sources), logs.MaxLine-16<<10) + 1 }

func (s *stream) emit(src *source) error {
	line := src.lines[0]
	src.lines = src.lines[1:]
	if len(src.lines) == 0 {
		src.lines = nil
	}
	if src.skip > 0 {
		src.skip--
		return nil
	}
	if s.skip > 0 {
		s.skip--
		return nil
	}

	s.sent = time.Now()
	return s.send(&apiv1.LogLine{
		TimeNs: line.At.UnixNano(), Stream: line.Stream, Line: []byte(line.Text), Pod: src.log.Pod.Name, Container: src.log.Container,
	})
}

// busy tells the receiver that a long search goes on. It returns an error if the search should end.
func (s *stream) busy(ctx context.Context) error {
	if s.isLive || time.Since(s.sent) < busyEvery {
		return ctx.Err()
	}

	s.sent = time.Now()
	return s.send(&apiv1.LogLine{Stream: logs.StreamBusy})
}

// byTime is a heap of sources that have a line.
type byTime []*source

func (h byTime) Len() int      { return len(h) }
func (h byTime) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *byTime) Push(x any)   { *h = append(*h, x.(*source)) }

func (h byTime) Less(i, j int) bool {
	if order := h[i].lines[0].At.Compare(h[j].lines[0].At); order != 0 {
		return order < 0
	}
	return h[i].log.ID() < h[j].log.ID()
}

func (h *byTime) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
