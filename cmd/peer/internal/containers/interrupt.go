package containers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

const interruptHelp = "Ctrl-C and SIGTERM are passed on to the command. It is killed at a second Ctrl-C, or five seconds later,\n" +
	"unless a Compose file gives it a longer stop_grace_period."

// interruptGrace is how long a command may run after a signal. It is short, since a person waits, and older peers drop the signal.
const interruptGrace = 5 * time.Second

var errNotEnded = errors.New("the command has not ended")

// forwardInterrupt makes the end of ctx send a signal to the command, and cancel the call after interruptGrace, or the longer
// grace of a spec.
func (s *execStream) forwardInterrupt(ctx context.Context, spec api.Fields) {
	grace := max(interruptGrace, spec.Duration("spec.stop.grace"))
	late := fmt.Errorf("%w within %s of the signal; its machine kills it", errNotEnded, api.FormatDuration(grace))

	s.unwatch()
	s.unwatch = context.AfterFunc(ctx, func() {
		// The timer comes first, because the signal waits behind any input that the command doesn't read.
		time.AfterFunc(grace, func() { s.cancel(late) })
		s.send(&apiv1.ExecInput{Signal: signalOf(ctx)})
	})
}

// signalOf returns the name of the signal that has ended ctx. [os/signal.NotifyContext] tells it only in the text of the cause.
func signalOf(ctx context.Context) string {
	if strings.HasPrefix(context.Cause(ctx).Error(), os.Interrupt.String()) {
		return "SIGINT"
	}
	return "SIGTERM"
}
