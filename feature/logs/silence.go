package logs

import (
	"context"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

// BoundSilence sends the lines that read gets from one machine, outside of a merge. A notice names the machine once if it is slow.
// If it takes as long for a line as a merge allows for a search, the stream ends with the code MachineUnreachable.
func BoundSilence(ctx context.Context, machine string, read func(context.Context, func(*apiv1.LogLine) error) error,
	send func(*apiv1.LogLine) error,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	lines, ended := make(chan *apiv1.LogLine), make(chan error, 1) // buffered, so that the reader can end after the caller
	go func() {
		ended <- read(ctx, func(l *apiv1.LogLine) error {
			select {
			case lines <- l:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
	}()

	silence, named := time.NewTimer(patience), false
	defer silence.Stop()
	for {
		var l *apiv1.LogLine
		select {
		case err := <-ended:
			return err
		case l = <-lines:
		case <-silence.C:
			if named {
				return api.Errorf(api.MachineUnreachable, "machine %s does not answer in time; see `peer why machine/%[1]s`", machine)
			}
			l, named = notice(machine, "waiting for "+machine, false), true
		}

		if err := send(l); err != nil {
			return err
		}
		if named {
			silence.Reset(mostBusy)
		} else {
			silence.Reset(patience)
		}
	}
}
