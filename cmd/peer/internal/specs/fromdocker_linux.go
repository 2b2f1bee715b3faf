package specs

import (
	"context"
	"errors"
	"os/signal"
	"syscall"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/takeover"
	"starling.dev/starling/deploy"
)

func (d fromDocker) takeOver(ctx context.Context, c *command.Parts, session deploy.Session, from sources, note string) error {
	_, on, _ := c.Conn.Context() // the first call reports the error
	t, err := takeover.New(ctx, takeover.Config{
		Session: session, Remote: on.Login != "" || len(on.Hosts) > 0,
		Files: from.files, Without: from.compose.Without, NoFallback: d.noFallback, AllowUnreachable: d.allowUnreachable, Note: note,
	})
	if err != nil {
		return err
	}
	defer t.Close()

	// The project may carry the person's own connection, as a VPN does. Its loss must not end the command while nothing serves.
	signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)

	from.compose.Adoption = t.Inspect
	specs, edits, project, err := readProject(ctx, c, from)
	switch {
	case errors.Is(err, takeover.ErrDone):
		return nil
	case err != nil:
		return err
	case project == nil:
		return errNoProject
	}

	plan, err := t.Plan(ctx, project, edits)
	if err != nil {
		return located(err, specs)
	}
	c.Term.Print(plan.String())
	c.Term.Warn(plan.Warnings)
	if !c.Agreed() && c.Term.HasTerminal() && !c.Term.Confirm(ctx, "Take over?") {
		return errors.New("nothing was changed")
	}
	if err := t.Run(ctx, plan); err != nil {
		return err
	}
	printURLs(ctx, c, edits)
	return nil
}
