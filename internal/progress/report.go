package progress

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
)

type meterKey struct{}

// With returns a context whose reports go to a meter.
func With(ctx context.Context, m *Meter) context.Context {
	return context.WithValue(ctx, meterKey{}, m)
}

func meterOf(ctx context.Context) *Meter {
	m, _ := ctx.Value(meterKey{}).(*Meter)
	return m
}

// Hold leaves the terminal to a prompt or to another program, until release is called. These must end their last line.
func Hold(ctx context.Context) (release func()) { return meterOf(ctx).Hold() }

// Hold is like the function [Hold]. The meter may be nil.
func (m *Meter) Hold() (release func()) {
	if m == nil {
		return func() {}
	}

	end := m.hold(after)
	return sync.OnceFunc(func() { end(func() { m.midLine = false }) })
}

// Reader shows the bytes that are read from r, from the first read until its end. what is an activity, as in "sending the archive".
// Of a regular file or a buffer, it also shows the size.
func Reader(ctx context.Context, what string, r io.Reader) io.Reader {
	m := meterOf(ctx)
	if m == nil {
		return r
	}

	t := &transfer{m: m, what: what, from: r}
	if sized, ok := r.(interface{ Size() int64 }); ok {
		t.total = sized.Size()
	}
	if file, ok := r.(*os.File); ok {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			t.total = info.Size()
		}
	}
	return t
}

// Writer is like [Reader], for the bytes that are written to w.
func Writer(ctx context.Context, what string, w io.Writer) io.Writer {
	if m := meterOf(ctx); m != nil {
		return &transfer{m: m, what: what, to: w}
	}
	return w
}

// Counter is like [Reader], for a transfer that counts its own bytes. The last call must have done equal to total.
func Counter(ctx context.Context, what string) func(done, total int64) {
	m := meterOf(ctx)
	return func(done, total int64) {
		if m != nil {
			t := &transfer{m: m, what: what, total: total}
			t.done.Store(done)
			_, _ = t.count(0, nil) // it returns its arguments
		}
	}
}

type transfer struct {
	m     *Meter
	what  string
	from  io.Reader // of a Reader
	to    io.Writer // of a Writer
	total int64     // 0 if it is unknown
	done  atomic.Int64
}

func (t *transfer) Read(to []byte) (int, error) {
	return t.count(t.from.Read(to))
}

func (t *transfer) Write(data []byte) (int, error) {
	return t.count(t.to.Write(data))
}

func (t *transfer) count(n int, err error) (int, error) {
	done := t.done.Add(int64(n))

	t.m.mu.Lock()
	defer t.m.mu.Unlock()
	t.m.transfer = t
	if err != nil || done == t.total {
		t.m.transfer = nil
	}
	return n, err
}

func (t *transfer) String() string {
	const mebibyte = 1 << 20
	done := float64(t.done.Load())
	if t.total == 0 {
		return fmt.Sprintf("%s: %.1f MiB", t.what, done/mebibyte)
	}
	return fmt.Sprintf("%s: %.1f of %.1f MiB", t.what, done/mebibyte, float64(t.total)/mebibyte)
}
