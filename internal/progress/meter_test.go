package progress

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/api"
)

// screen is a terminal that knows carriage returns.
type screen struct {
	mu     sync.Mutex
	above  string
	line   []byte
	column int
}

func (s *screen) Write(data []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range data {
		switch {
		case b == '\r':
			s.column = 0
		case b == '\n':
			s.above, s.line, s.column = s.above+strings.TrimRight(string(s.line), " ")+"\n", nil, 0
		case s.column < len(s.line):
			s.line[s.column] = b
			s.column++
		default:
			s.line, s.column = append(s.line, b), s.column+1
		}
	}
	return len(data), nil
}

// scene runs a test with a meter and a clock that is not real.
type scene struct {
	*Meter
	t      *testing.T
	ctx    context.Context
	screen *screen
	stop   func()
}

func play(t *testing.T, width int, test func(scene)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()

		s := scene{t: t, screen: &screen{}, stop: stop}
		s.Meter = New(s.screen, func() int { return width }, api.FormatDuration)
		s.ctx = With(ctx, s.Meter)
		s.Show("waiting for web", false)
		go s.Run(ctx)
		test(s)
	})
}

// later checks the screen after some time.
func (s scene) later(d time.Duration, want string) {
	s.t.Helper()
	<-time.After(d)
	synctest.Wait()

	s.screen.mu.Lock()
	defer s.screen.mu.Unlock()
	if got := s.screen.above + strings.TrimRight(string(s.screen.line), " "); got != want {
		s.t.Errorf("the screen shows %q, want %q", got, want)
	}
}

func TestTheLineAppearsAfterTwoSecondsAndLeavesNoTrace(t *testing.T) {
	play(t, 80, func(s scene) {
		s.later(1900*time.Millisecond, "")
		s.later(200*time.Millisecond, "waiting for web (2s)")
		fmt.Fprintln(s.Beside(s.screen, true), "done")
		s.later(0, "done\n")
		s.later(time.Second, "done\nwaiting for web (3s)")
		s.stop()
		s.later(0, "done\n")
	})
}

func TestPromptsAreLeftAlone(t *testing.T) {
	play(t, 80, func(s scene) {
		s.later(3*time.Second, "waiting for web (3s)")
		fmt.Fprint(s.Beside(s.screen, true), "Sure?")
		s.later(time.Second, "Sure?")

		release := Hold(s.ctx)
		fmt.Fprint(s.screen, " y\nPassword:")
		s.later(10*time.Second, "Sure? y\nPassword:")
		fmt.Fprintln(s.screen)
		release()
		s.later(3*time.Second, "Sure? y\nPassword:\nwaiting for web (17s)")
	})
}

func TestABriefActivityEndsWithTheFirstOutput(t *testing.T) {
	play(t, 80, func(s scene) {
		s.Show("waiting for the peer", true)
		s.later(3*time.Second, "waiting for the peer (3s)")
		fmt.Fprint(s.Beside(io.Discard, false), "to a pager")
		s.later(time.Minute, "")
	})
}

func TestTheLineFitsTheTerminal(t *testing.T) {
	play(t, 8, func(s scene) { s.later(3*time.Second, "waiting") })
	play(t, 0, func(s scene) { s.later(3*time.Second, "") })
}

func TestBytesAreShownWhileTheyFlow(t *testing.T) {
	path := filepath.Join(t.TempDir(), "archive")
	if err := os.WriteFile(path, make([]byte, 3<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	play(t, 80, func(s scene) {
		r := Reader(s.ctx, "sending the archive", file)
		_, _ = io.CopyN(io.Discard, r, 1<<19)
		s.later(3*time.Second, "sending the archive: 0.5 of 3.0 MiB (3s)")
		_, _ = io.Copy(io.Discard, r)
		s.later(time.Second, "waiting for web (4s)")
	})
}
