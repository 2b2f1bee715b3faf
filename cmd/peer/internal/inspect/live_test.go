package inspect

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// watchAnswers returns what a live view prints of some answers, on a terminal with some rows. "!" is an error. Each answer has an age.
func watchAnswers(t *testing.T, rows int, output string, answers ...string) (out, errs string, err error) {
	var printed, said strings.Builder
	now := time.Unix(0, 0)
	term := &terminal.Terminal{Out: &printed, Errs: &said, Clock: terminal.Clock{Now: func() time.Time { return now }}}

	err = liveView{
		output: output,
		size:   func() (int, int) { return rows, 80 },
		ask: func(context.Context) (frame, error) {
			text := answers[0]
			if text == "!" {
				return nil, errors.New("the peer is away")
			}
			return func(t *terminal.Terminal, output string) error {
				t.Print(fmt.Sprintf("%s%s at %d\n", output, text, t.Clock.Now().Unix()))
				return nil
			}, nil
		},
		pause: func(_ context.Context, d time.Duration) bool {
			now, answers = now.Add(d), answers[1:]
			return len(answers) > 0
		},
	}.run(t.Context(), term)
	return printed.String(), said.String(), err
}

func TestLiveViewWithoutTerminalPrintsChanges(t *testing.T) {
	out, errs, err := watchAnswers(t, 0, "", "a", "a", "b", "!", "!", "b")
	if out != "a at 0\n\nb at 2\n\nb at 5\n" || strings.Count(errs, "the peer is away") != 1 || err != nil {
		t.Errorf("printed %q and %q: %v", out, errs, err)
	}
}

func TestLiveViewNeverRedrawsOutputForPrograms(t *testing.T) {
	if out, _, _ := watchAnswers(t, 24, "yaml", "1", "1", "2"); out != "yaml1 at 0\n---\nyaml2 at 2\n" {
		t.Errorf("printed %q", out)
	}
}

func TestLiveViewFailsIfItsFirstQuestionDoes(t *testing.T) {
	if out, _, err := watchAnswers(t, 24, "", "!", "a"); out != "" || err == nil {
		t.Errorf("printed %q: %v", out, err)
	}
}

func TestLiveViewRedrawsATerminal(t *testing.T) {
	out, errs, _ := watchAnswers(t, 4, "", "1\n2\n3\n4\n5", "!", "\x1b[2Jpod")
	frames := strings.Split(strings.NewReplacer("\x1b[2K", "", "\x1b[?7l", "", "\x1b[?7h\x1b[J", "").Replace(out), "\x1b[H")
	const want = `["1\n2\n… and 3 more lines\n" "peer: the peer is away\n" "\\x1b[2Jpod at 2\n"]`
	if got := fmt.Sprintf("%q", frames[1:]); got != want || errs != "" {
		t.Errorf("drew %s, and said %q", got, errs)
	}
}

// watchStatus returns what `peer status -w` prints of some answers, on a terminal with five rows.
func watchStatus(t *testing.T, output string, one bool, answers ...*apiv1.StatusResponse) string {
	var printed strings.Builder
	err := liveView{
		output: output,
		size:   func() (int, int) { return 5, 80 },
		ask:    func(context.Context) (frame, error) { return statusFrame(answers[0], nil, one, ""), nil },
		pause: func(context.Context, time.Duration) bool {
			answers = answers[1:]
			return len(answers) > 0
		},
	}.run(t.Context(), &terminal.Terminal{
		Out: &printed, Errs: &printed, Clock: terminal.Clock{Now: func() time.Time { return time.Unix(0, 0) }},
	})
	if err != nil {
		t.Fatal(err)
	}
	return printed.String()
}

func TestLiveViewKeepsTheNoteAboutUnreachableMachines(t *testing.T) {
	got := &apiv1.StatusResponse{View: &apiv1.View{Machine: "m1", Unreachable: []string{"m2"}}}
	for i := range 20 {
		got.Objects = append(got.Objects, &apiv1.ObjectState{Object: &apiv1.Object{Key: &apiv1.Key{Kind: "Pod", Name: fmt.Sprint("p", i)}}})
	}
	for _, one := range []bool{false, true} {
		if out := watchStatus(t, "", one, got); !strings.Contains(out, "more lines") || !strings.Contains(out, "m2") {
			t.Errorf("drew %q", out)
		}
	}
}

func TestLiveViewPrintsEachChangeOfItsFormat(t *testing.T) {
	at := func(ms int64, lines ...string) *apiv1.StatusResponse {
		seen := &apiv1.ObjectState{Object: &apiv1.Object{}, Findings: []*apiv1.Finding{{ObservedMs: ms}}}
		return &apiv1.StatusResponse{View: &apiv1.View{TimeMs: ms}, Objects: []*apiv1.ObjectState{seen}, LastLines: lines}
	}
	out := watchStatus(t, "json", false, at(1), at(2), at(3, "news"))
	if strings.Count(out, "timeMs") != 2 || !strings.Contains(out, "news") {
		t.Errorf("printed %s", out)
	}
}
