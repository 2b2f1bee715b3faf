package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

const oneOffHelp = "With --like, run one command in a pod of its own, and exit with its exit code. The pod has one container of\n" +
	"the app, with its image, variables, secrets and Allows, but no ports, probes, hooks or dependencies. No Service\n" +
	"selects it. It is like the app's newest ready pod, or else like its newest spec. It counts against the quota.\n" +
	"--image replaces the image, and takes the right to apply such a pod.\n\n" +
	"As with `peer exec`, the command runs without the image's entrypoint, takes the right to enter the app, and enters\n" +
	"no spec or log, like the values of -e. Without a command, the container's own runs. A deploy leaves it running. A\n" +
	"drain, or a rollback of its data, ends it. The pod is deleted when the command ends or loses its connection.\n" +
	interruptHelp + "\n\n" +
	"With --volumes, it shares the app's volumes with the running pods, on their machine. It also gets the shares, and\n" +
	"the directories of the machine that the app writes to. For those of another replica, name that pod."

// withOldPeers says what works before all peers are upgraded.
const withOldPeers = "`peer run --like APP` runs the deployed image"

// oneOff holds the flags of a one-off command.
type oneOff struct {
	start *apiv1.ExecStart
	stdin bool
}

// flags returns the flags beside -e.
func (o *oneOff) flags() *pflag.FlagSet {
	flags := execFlags(o.start, &o.stdin)
	flags.BoolVar(&o.start.Volumes, "volumes", o.start.GetVolumes(), "mount the app's volumes")
	flags.Bool("rm", true, "has no effect: the pod is always deleted")
	return flags
}

// WithLike adds --like to `peer run`, which must have -e and --image.
func WithLike(c *command.Parts, cmd *cobra.Command) *cobra.Command {
	o, app := oneOff{start: &apiv1.ExecStart{}}, ""
	plain, own := pflag.NewFlagSet("", pflag.ContinueOnError), o.flags()
	plain.AddFlagSet(cmd.Flags())
	own.VisitAll(func(f *pflag.Flag) { f.Usage = "with --like: " + f.Usage })
	cmd.Flags().AddFlagSet(own)
	cmd.Flags().Func("like", "run one command in a pod that is like those of this `APP`", func(name string) error {
		if name == "" {
			return errors.New("the name is empty")
		}
		app = name
		cmd.Flags().SetInterspersed(false)
		return nil
	})

	cmd.Short += ", or run a one-off command"
	cmd.Long = "Create a pod with one container.\n\n" + oneOffHelp
	cmd.Example += "\n  peer run --like shop/web -it --rm -- rails console\n  peer run --like shop/web --image shop:2 -- rails db:migrate"

	checkArgs, create := cmd.Args, cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if app != "" {
			const format = "--%s is for a pod that stays, and can't be used with --like"
			return cmp.Or(refuseFlags(plain, format, "env", "image"), checkCommand(cmd, args))
		}
		return cmp.Or(refuseFlags(own, "--%s needs --like APP; to enter a pod that stays, use `peer exec`"), checkArgs(cmd, args))
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if app == "" {
			return create(cmd, args)
		}
		o.start.Env = cmd.Flag("env").Value.(pflag.SliceValue).GetSlice()
		if err := cmp.Or(o.complete(c, args), o.takeImage(cmd, c)); err != nil {
			return err
		}
		return o.runLike(cmd.Context(), c, app)
	}
	return cmd
}

// takeImage reads --image.
func (o *oneOff) takeImage(cmd *cobra.Command, c *command.Parts) error {
	flag := cmd.Flag("image")
	if !flag.Changed {
		return nil
	}

	o.start.Image = flag.Value.String()
	if o.start.Image == "" { // as from a variable that is not set
		return errors.New("--image is empty; name an image, or leave it out for that of the app")
	}
	return c.CheckPeers(cmd.Context(), "--image", withOldPeers)
}

// refuseFlags returns an error for a flag of a set that was given. format has a place for its name.
func refuseFlags(flags *pflag.FlagSet, format string, except ...string) (err error) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Changed && !slices.Contains(except, f.Name) {
			err = fmt.Errorf(format, f.Name)
		}
	})
	return err
}

// checkCommand refuses a name for the pod, which would be taken for the program.
func checkCommand(_ *cobra.Command, args []string) error {
	if len(args) > 1 && args[1] == "--" && !strings.Contains(args[0], "/") {
		return fmt.Errorf("%q: a one-off pod takes no name; put -- before the command", args[0])
	}
	return nil
}

// complete checks the flags, and adds the command to them.
func (o *oneOff) complete(c *command.Parts, args []string) error {
	o.start.Args, o.start.Author = args, c.Conn.Author()
	return cmp.Or(completeExec(o.start), measureTerminal(c.Term, o.start))
}

// runLike runs the command in a pod that is like those of a deployed app.
func (o *oneOff) runLike(ctx context.Context, c *command.Parts, app string) (err error) {
	if o.start.Key, err = c.Keys.OneWorkload(ctx, []string{app}, &o.start.Container); err != nil {
		return err
	}
	return o.run(ctx, c, o.start)
}

func (o *oneOff) run(ctx context.Context, c *command.Parts, start *apiv1.ExecStart) error {
	s, err := openExec(ctx, c.Conn.Peer().RunOneOff, start)
	if err != nil {
		return err
	}
	defer s.close()

	if err := awaitPod(c.Term, s); err != nil { // until then, the terminal is not raw, so that Ctrl-C works
		return err
	}
	err = s.attend(ctx, c.Term, start, o.stdin)
	return awaitEnd(s, err)
}

// awaitEnd waits until the pod is deleted, so that its share of the quota is free for the next command. It adds the reason to the result
// of a command that was interrupted, which has failed even if its answer to the stop signal was the exit code 0.
func awaitEnd(s *execStream, result error) error {
	status, failed := errors.AsType[*exit.Status](result)
	if result != nil && !failed {
		return result
	}

	_, end := s.stream.Receive()
	if errors.Is(end, io.EOF) {
		return result
	}

	reason := client.AsError(end)
	if failed {
		status.Err = cmp.Or(status.Err, reason)
	} else if api.CodeOf(reason) != api.Internal { // and not just a connection that was lost after the success
		return reason
	}
	return result
}

// awaitPod waits for the first message, which says that the pod runs.
func awaitPod(t *terminal.Terminal, s *execStream) error {
	started, err := s.stream.Receive()
	if err != nil {
		return client.AsError(err)
	}

	if paths := started.GetUnmounted(); len(paths) > 0 {
		t.Say("note: the command lacks the app's data in %s; --volumes mounts it", strings.Join(paths, ", "))
	}
	return nil
}
