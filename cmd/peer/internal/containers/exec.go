package containers

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// ExecCommand returns `peer exec`.
func ExecCommand(c *command.Parts) *cobra.Command {
	start := &apiv1.ExecStart{}
	var stdin bool
	cmd := &cobra.Command{
		Use: "exec [-it] OBJ -- COMMAND", Short: "Run a command in a container",
		Long: "Run a command in a container, on any machine of the cluster, and exit with its exit code. For a deployment,\n" +
			"the command runs in one of its pods.\n\n" + interruptHelp,
		Example:           "  peer exec -it web -- /bin/sh\n  peer exec -u postgres -e PGDATABASE=shop db -- psql -c 'select 1'",
		Args:              execArgs,
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if start.Key, err = c.Keys.OnePod(cmd.Context(), args[:1], &start.Container, ""); err != nil {
				return err
			}
			start.Args = args[1:]
			if err := completeExec(start); err != nil {
				return err
			}

			err = runExec(cmd.Context(), c, start, stdin)
			isRefused := client.Is(err, api.NotFound) || client.Is(err, api.Invalid)
			if isRefused && cmd.Flags().Changed("container") && cmd.ArgsLenAtDash() < 0 {
				c.Term.Say("note: if -c belongs to the command, put -- before that: `peer exec %s -- %s -c …`", args[0], args[1])
			}
			return err
		},
	}
	cmd.Flags().AddFlagSet(execFlags(start, &stdin))
	envFlag(cmd, start)
	return cmd
}

// execFlags returns the flags that say how a command runs, except -e.
func execFlags(start *apiv1.ExecStart, stdin *bool) *pflag.FlagSet {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.StringVarP(&start.Container, "container", "c", "", "the container (default: the only one without a role)")
	flags.BoolVarP(stdin, "stdin", "i", false, "pass the standard input to the command")
	flags.BoolVarP(&start.Tty, "tty", "t", false, "allocate a terminal")
	flags.StringVarP(&start.User, "user", "u", "", "run as `USER` or USER:GROUP, by name or number (default: the container's)")
	flags.StringVarP(&start.Workdir, "workdir", "w", "", "run in this `DIRECTORY` (default: the container's)")
	return flags
}

func envFlag(cmd *cobra.Command, start *apiv1.ExecStart) {
	cmd.Flags().StringArrayVarP(&start.Env, "env", "e", nil, "set a variable as `NAME=VALUE`; NAME alone passes on its value here")
}

// completeExec checks the user, directory and variables of a command, and adds the values of variables that have none.
func completeExec(start *apiv1.ExecStart) error {
	if dir := start.GetWorkdir(); dir != "" && !path.IsAbs(dir) {
		return fmt.Errorf("--workdir: %q is not an absolute path", dir)
	}

	var env []string
	for _, variable := range start.GetEnv() {
		name, _, hasValue := strings.Cut(variable, "=")
		if name == "" {
			return errors.New("--env: a variable has no name; write NAME=VALUE")
		}
		if hasValue {
			env = append(env, variable)
		} else if value, set := os.LookupEnv(name); set {
			env = append(env, name+"="+value)
		}
	}
	start.Env = env

	texts := slices.Concat(start.GetArgs(), env, []string{start.GetUser(), start.GetWorkdir()})
	if slices.ContainsFunc(texts, func(text string) bool { return !utf8.ValidString(text) }) {
		return errors.New("the command, its variables, its user and its directory must be UTF-8; pass other bytes on the standard input, with -i")
	}
	return nil
}

func execArgs(cmd *cobra.Command, args []string) error {
	switch dash := cmd.ArgsLenAtDash(); {
	case len(args) < 2:
		return errors.New("name a pod and a command: peer exec OBJ -- COMMAND")
	case dash > 1, dash < 0 && args[1] == "":
		return fmt.Errorf("%q: put -- before the command", args[1])
	}
	return nil
}

// execStream is the stream of one running command. A stream takes one message at a time.
type execStream struct {
	mu     sync.Mutex // guards sending on stream
	stream *connect.BidiStreamForClientSimple[apiv1.ExecInput, apiv1.ExecOutput]

	// call is the context of the stream, and cancel ends it. The peer then kills the command.
	call   context.Context
	cancel context.CancelCauseFunc
	// unwatch stops the reaction to an interrupt.
	unwatch func() bool
}

// execCall opens the stream of a command.
type execCall func(context.Context) (*connect.BidiStreamForClientSimple[apiv1.ExecInput, apiv1.ExecOutput], error)

// openExec asks for a command. Until attend begins, the end of ctx cancels the call. The caller must close the stream.
func openExec(ctx context.Context, open execCall, start *apiv1.ExecStart) (s *execStream, err error) {
	s = &execStream{}
	s.call, s.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	s.stream, err = open(s.call)
	if err != nil {
		s.cancel(nil)
		return nil, err
	}

	s.unwatch = context.AfterFunc(ctx, func() { s.cancel(nil) })
	s.send(&apiv1.ExecInput{Start: start})
	return s, nil
}

func (s *execStream) close() {
	s.unwatch()
	s.cancel(nil)
	_ = s.stream.CloseResponse() // the result is known
}

// send reports whether the message was sent. The reason of a failure arrives with the next Receive.
func (s *execStream) send(in *apiv1.ExecInput) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stream.Send(in)
}

func runExec(ctx context.Context, c *command.Parts, start *apiv1.ExecStart, stdin bool) error {
	if err := measureTerminal(c.Term, start); err != nil {
		return err
	}

	s, err := openExec(ctx, c.Conn.Peer().Exec, start)
	if err != nil {
		return err
	}
	defer s.close()
	return s.attend(ctx, c.Term, start, stdin)
}

// attend connects a started command to the terminal until it exits. If ctx ends first, attend interrupts the command.
func (s *execStream) attend(ctx context.Context, t *terminal.Terminal, start *apiv1.ExecStart, stdin bool) error {
	s.forwardInterrupt(ctx, start.GetSpec())

	if start.GetTty() {
		restore, err := rawTerminal(ctx, t, s)
		if err != nil {
			return err
		}
		defer restore()
	}
	if stdin || start.GetTty() {
		// A read of the standard input can't be interrupted, so this goroutine ends with the program.
		go s.feed(t.In, s.cancel)
	} else {
		s.send(&apiv1.ExecInput{CloseStdin: true})
	}

	err := execOutput(t, s)
	switch cause := context.Cause(s.call); {
	case errors.Is(cause, errInput):
		return cause
	case errors.Is(cause, errNotEnded):
		return &exit.Status{Code: exit.Interrupted, Err: cause}
	}
	return cmp.Or(ctx.Err(), err)
}

var errInput = errors.New("the input is incomplete")

// feed sends the input, and then that it has ended. If the input can't be read, it calls fail instead, so that the command
// doesn't take a part for the whole.
func (s *execStream) feed(in io.Reader, fail func(error)) {
	var sending error
	_, err := io.Copy(apiv1.ChunkWriter(func(b []byte) error {
		sending = s.send(&apiv1.ExecInput{Stdin: b})
		return sending
	}), in)

	if err != nil && sending == nil {
		fail(fmt.Errorf("%w: %w", errInput, err))
		return
	}
	s.send(&apiv1.ExecInput{CloseStdin: true})
}

// notStarted gives a command that the runtime couldn't start the exit code that a shell would return. Only the
// message of the runtime (runc or crun) tells the cases apart.
func notStarted(err error) error {
	if said := err.Error(); strings.Contains(said, "executable file not found") || strings.Contains(said, "no such file or directory") {
		return &exit.Status{Code: exit.NoCommand, Err: err}
	} else if strings.Contains(said, "permission denied") {
		return &exit.Status{Code: exit.NotRunnable, Err: err}
	}
	return err
}

// execOutput copies the command's output until the command exits, even if an interrupt has cut a write short.
func execOutput(t *terminal.Terminal, s *execStream) error {
	for {
		out, err := s.stream.Receive()
		if errors.Is(err, io.EOF) {
			return errors.New("lost the connection to the command's machine; the command may still be running")
		}
		if err != nil {
			return notStarted(client.AsError(err))
		}
		if _, err := t.Out.Write(out.GetStdout()); err != nil && !errors.Is(err, context.Canceled) {
			return err
		}
		if _, err := io.Copy(t.Errs, bytes.NewReader(out.GetStderr())); err != nil {
			return fmt.Errorf("the error output is incomplete: %w", err)
		}
		if out.GetExited() {
			if out.GetExitCode() == 0 {
				return nil
			}
			return &exit.Status{Code: int(out.GetExitCode())}
		}
	}
}
