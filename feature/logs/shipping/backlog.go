package shipping

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/feature/logs/podlogs"
	"starling.dev/starling/internal/fsync"
)

const (
	// batchBytes is about the most stored bytes in one batch, and portion the most of one log.
	batchBytes = 512 << 10
	portion    = 128 << 10
	// maxLine is the length beyond which a line is sent in parts.
	maxLine = 48 << 10
	// saveEvery bounds the lines that are sent twice after a crash.
	saveEvery = 5 * time.Second
	// lookBack is how old a line may be when shipping begins. A pod may start before its machine sees the config.
	lookBack = time.Minute
)

// excerpt is consecutive lines of one log.
type excerpt struct {
	log   podlogs.Log
	lines []oci.LogLine
}

// workload returns the name of the pod's deployment or job, or else its own.
func (e excerpt) workload() string { return path.Base(cmp.Or(e.log.Pod.Parent, e.log.Pod.Name)) }

// shipped is the stored state of one receiver.
type shipped struct {
	// Logs has the position after the delivered lines, by the ID of the log. A log that is missing has none yet.
	Logs map[string]oci.LogPosition
}

// backlog reads the lines that a receiver has not taken yet.
type backlog struct {
	logs *podlogs.Store
	file string
	lost func(what string)

	watcher  *podlogs.Watcher // nil before the first refresh
	changed  <-chan struct{}  // closed when sources is out of date; nil before the first list
	sources  map[string]*source
	unlisted map[string]*source // former sources whose directories still exist
	state    shipped
	unsaved  bool
	saved    time.Time
}

type source struct {
	log    podlogs.Log
	reader *oci.LogReader
	unread bool // the log may have further lines
}

// refresh notes the logs that are new, have grown, or are gone.
func (b *backlog) refresh(ctx context.Context) (err error) {
	if b.watcher == nil {
		if b.watcher, err = b.logs.Watch(); err != nil {
			return err
		}
	}
	for id := range b.watcher.Take() {
		if src := b.sources[id]; src != nil && !src.log.Ended { // a watch also fires when its directory is removed
			src.unread = true
		}
	}

	if b.changed != nil {
		select {
		case <-b.changed:
		default:
			return nil
		}
	}
	changed := b.logs.Changed()
	list, err := b.logs.List(ctx, func(p logs.Pod) bool { return !p.Fenced })
	if err == nil && b.state.Logs == nil {
		err = b.load(ctx, list)
	}
	if err != nil {
		return err
	}

	b.changed = changed
	b.update(list)
	return nil
}

// load reads the stored state. Without one, shipping begins now.
func (b *backlog) load(ctx context.Context, list []podlogs.Log) error {
	var state shipped
	if text, err := os.ReadFile(b.file); err == nil && json.Unmarshal(text, &state) == nil && state.Logs != nil {
		b.state = state
		return nil
	}

	// Only here does the clock select lines. It may be wrong, and be set back later.
	since := time.Now().Add(-lookBack)
	state = shipped{Logs: map[string]oci.LogPosition{}}
	for _, l := range list {
		at, err := b.positionAt(ctx, l, since)
		if err != nil {
			return err
		}
		state.Logs[l.ID()] = at
	}
	b.state, b.unsaved = state, true
	return nil
}

// positionAt returns the position before a log's first line at or after a time, or else its end.
func (b *backlog) positionAt(ctx context.Context, l podlogs.Log, since time.Time) (at oci.LogPosition, err error) {
	reader, err := b.logs.Seek(ctx, l, since)
	if err != nil {
		return at, err
	}
	at, _ = reader.Position() // the rest of a line is no line, and is skipped

	isNew := func(line oci.LogLine) bool { return !line.At.Before(since) }
	for _, step := range []int{portion, 2 << 10, 1} { // each goes back to before the step that went too far
		reader = oci.ResumeLog(at)
		reader.MaxLine = maxLine
		for state := oci.LogMore; state == oci.LogMore; {
			var lines []oci.LogLine
			if lines, state, err = b.logs.Read(l, reader, step, l.Ended); err != nil {
				return at, err
			}
			if slices.ContainsFunc(lines, isNew) {
				break
			}
			if next, whole := reader.Position(); whole {
				at = next
			}
		}
	}
	return at, nil
}

func (b *backlog) update(list []podlogs.Log) {
	before := b.sources
	b.sources = map[string]*source{}
	for _, l := range list {
		src := before[l.ID()]
		delete(before, l.ID())
		delete(b.unlisted, l.ID())
		if src == nil {
			src = &source{reader: oci.ResumeLog(b.state.Logs[l.ID()]), unread: true}
			src.reader.MaxLine = maxLine
		}
		src.unread = src.unread || l.Ended != src.log.Ended
		src.log, b.sources[l.ID()] = l, src
	}

	if b.unlisted == nil {
		b.unlisted = map[string]*source{}
	}
	maps.Copy(b.unlisted, before)
	b.forgetDeleted()
}

// forgetDeleted drops the state of the logs that no longer exist. One that is only missing from the list may come back.
func (b *backlog) forgetDeleted() {
	missing := slices.Collect(maps.Keys(b.unlisted))
	for id := range b.state.Logs {
		if b.sources[id] == nil && b.unlisted[id] == nil {
			missing = append(missing, id)
		}
	}

	for _, id := range b.logs.Gone(missing) {
		if src := b.unlisted[id]; src != nil && src.unread {
			b.lost(fmt.Sprintf("the log of %s was deleted before its end was sent", podOf(src.log)))
		}
		delete(b.unlisted, id)
		delete(b.state.Logs, id)
		b.unsaved = true
	}
}

func podOf(l podlogs.Log) string { return "pod/" + l.Pod.Namespace + "/" + l.Pod.Name }

// read returns the next lines. more says that further ones are ready.
func (b *backlog) read() (batch []excerpt, more bool, err error) {
	size := 0
	for _, src := range b.sources { // in a random order, so that each gets its turn
		if !src.unread {
			continue
		}
		if size >= batchBytes {
			return batch, true, nil
		}
		if err := b.watcher.Add(src.log); err != nil {
			return batch, false, err
		}

		gaps := src.reader.Gaps
		lines, state, err := b.logs.Read(src.log, src.reader, portion, src.log.Ended)
		src.unread, more = state != oci.LogAtEnd, more || state == oci.LogMore
		for _, l := range lines {
			size += len(l.Text) + 64
		}
		if len(lines) > 0 {
			batch = append(batch, excerpt{log: src.log, lines: lines})
		}
		if src.reader.Gaps > gaps {
			b.lost(fmt.Sprintf("the log of %s was rotated before it was sent", podOf(src.log)))
		}
		if err != nil {
			return batch, false, err
		}
	}
	return batch, more, nil
}

// commit records that all lines that were read have been delivered.
func (b *backlog) commit() {
	for id, src := range b.sources {
		if at, whole := src.reader.Position(); whole && at != b.state.Logs[id] {
			b.state.Logs[id], b.unsaved = at, true
		}
	}
}

// await returns when there may be something to do. It has no timer while all is delivered and saved.
func (b *backlog) await(ctx context.Context) {
	for _, src := range b.sources {
		if src.unread {
			return
		}
	}

	var due <-chan time.Time
	if b.unsaved {
		due = time.After(saveEvery)
	}
	select {
	case <-b.watcher.Grown:
	case <-b.changed:
	case <-due:
	case <-ctx.Done():
	}
}

func (b *backlog) saveIfDue() error {
	if time.Since(b.saved) < saveEvery {
		return nil
	}
	return b.save()
}

// save does not retry a failure until a position changes, so that a full disk fills no journal.
func (b *backlog) save() error {
	if !b.unsaved {
		return nil
	}
	b.saved, b.unsaved = time.Now(), false

	text, err := json.Marshal(b.state)
	if err = cmp.Or(err, os.MkdirAll(filepath.Dir(b.file), 0o755)); err != nil {
		return err
	}
	return fsync.Replace(b.file, text)
}

func (b *backlog) close() error {
	if b.watcher != nil {
		b.watcher.Close()
	}
	return b.save()
}
