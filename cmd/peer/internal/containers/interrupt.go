package containers

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

const interruptHelp = "Ctrl-C and SIGTERM are passed on to the command. It is killed five seconds later, or at a second Ctrl-C."

// interruptGrace is how long a command may run after a signal. It is short, since a person waits, and older peers drop the signal.
const interruptGrace = 5 * time.Second

var errNotEnded = fmt.Errorf("the command has not ended within %s of the signal; its machine kills it", interruptGrace)

// forwardInterrupt makes the end of ctx send a signal to the command, and cancel the call after interruptGrace.
func (s *execStream) forwardInterrupt(ctx context.Context) {
	s.unwatch()
	s.unwatch = context.AfterFunc(ctx, func() {
		// The timer comes first, because the signal waits behind any input that the command doesn't read.
		time.AfterFunc(interruptGrace, func() { s.cancel(errNotEnded) })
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
