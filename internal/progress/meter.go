package progress

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/internal/printable"
	"starling.dev/starling/internal/syncs"
)

const (
	// after is how long a command runs before the line appears.
	after = 2 * time.Second
	// quiet is how long other output must have paused.
	quiet = 500 * time.Millisecond
	// refresh is the time between two drawings.
	refresh = 250 * time.Millisecond
)

// Meter draws the line, and erases it before any other output.
type Meter struct {
	screen io.Writer
	width  func() int
	format func(time.Duration) string

	mu       sync.Mutex // guards the fields below, and the screen
	activity string     // "" while there is nothing to show
	brief    bool       // the activity ends with the first output
	transfer *transfer  // shown instead of the activity; may be nil
	began    time.Time
	shown    int // columns of the line on the screen
	// The line is not drawn during holds, which include writes, while the cursor is inside a line of other output, and before a time.
	holds     int
	midLine   bool
	notBefore time.Time
}

// New returns a meter for a terminal. width returns its columns, or 0 while another program uses it. format writes the time
// that has passed.
func New(screen io.Writer, width func() int, format func(time.Duration) string) *Meter {
	return &Meter{screen: screen, width: width, format: format, began: time.Now(), notBefore: time.Now().Add(after)}
}

// Run draws the line until the context ends, and then erases it.
func (m *Meter) Run(ctx context.Context) {
	for syncs.After(ctx, refresh) {
		m.draw()
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.erase()
}

// Show sets the activity, as in "waiting for the rollout". A brief one ends when the command prints something.
func (m *Meter) Show(activity string, brief bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.activity, m.brief = activity, brief
}

func (m *Meter) draw() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.activity == "" || m.holds > 0 || m.midLine || time.Now().Before(m.notBefore) {
		return
	}
	width := m.width()
	if width < 2 {
		return
	}

	text := m.activity
	if m.transfer != nil {
		text = m.transfer.String()
	}
	line := []rune(fmt.Sprintf("%s (%s)", printable.Line(text), m.format(time.Since(m.began).Truncate(time.Second))))
	line = line[:min(len(line), width-1)] // a line that wraps can't be erased

	m.shown = min(max(m.shown, len(line)), width-1)
	_, _ = fmt.Fprintf(m.screen, "\r%-*s", m.shown, string(line)) // a terminal that is gone needs no progress
}

// erase uses no escape sequence, which some consoles of Windows would print.
func (m *Meter) erase() {
	if m.shown > 0 {
		_, _ = io.WriteString(m.screen, "\r"+strings.Repeat(" ", m.shown)+"\r") // as in draw
		m.shown = 0
	}
}

// hold erases the line until release is called. That calls update under the lock.
func (m *Meter) hold(pause time.Duration) (release func(update func())) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.erase()
	m.holds++

	return func(update func()) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.holds--
		if until := time.Now().Add(pause); until.After(m.notBefore) {
			m.notBefore = until
		}
		update()
	}
}

// Beside returns a writer for the command's other output. onScreen says that it goes to the terminal, and not to a file or a pipe.
func (m *Meter) Beside(w io.Writer, onScreen bool) io.Writer { return beside{m, w, onScreen} }

type beside struct {
	m        *Meter
	to       io.Writer
	onScreen bool
}

func (b beside) Write(data []byte) (int, error) {
	if len(data) == 0 {
		return 0, nil
	}

	release := b.m.hold(quiet)
	defer release(func() {
		if b.onScreen {
			b.m.midLine = data[len(data)-1] != '\n'
		}
		b.m.transfer = nil // until its next bytes, since it may have been given up
		if b.m.brief {
			b.m.activity = ""
		}
	})
	return b.to.Write(data)
}
