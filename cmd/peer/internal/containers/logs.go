package containers

import (
	"bytes"
	"context"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/feature/telemetry"
)

const logsHelp = `Print the output of a container, on any machine of the cluster; for a deployment or job, of one of its pods.

With --all, for a project and with --label, print the output of all pods as one stream, in the order of time. That
includes pods which moved, were stopped or were deleted within a day, and with -f, pods that start later. A stream
covers one namespace. With --all, --tail counts the lines of each pod; for a namespace or a label, of the whole
stream.

The pod's machine replaces its credentials with ***, also for --grep. --raw leaves them, and takes the right to reveal.

For a site, print the last requests of all machines. Each line has the machine, the visitor, the request without its
query, the status, the size and the duration.

--since and --until select a time range, and --tail counts the last lines in it. Without a zone, --until includes the
whole day, minute or second that it names. It does not go with -f.

With -o json, each line is an object with the keys time (RFC 3339, in UTC), stream (stdout, stderr or access), pod,
container, machine and line. A site's pod and container are empty. Bytes that are not UTF-8 become U+FFFD, and such
a line also has lineBase64, with the exact bytes.

An unreachable machine is named on standard error. The exit code is 1 if a pod that has run can't be read; with -f,
its lines follow when its machine is back. POD@MACHINE marks a line that a member reports for a pod that is not on it
now.

A terminal gets the colours of the output, and its other control characters as text. A pipe gets them unchanged.
Lines of up to 16 MiB stay whole, or 1 MiB in a stream. A machine keeps at most 512 MiB from 2,000 ended pods.`

// LogsCommand returns `peer logs`.
func LogsCommand(c *command.Parts) *cobra.Command {
	r := &logReader{c: c, req: &apiv1.LogsRequest{}}
	var since, until string
	var labels []string
	cmd := &cobra.Command{
		Use: "logs OBJ|PROJECT", Short: "Print the output of containers, or the requests of a site", Long: logsHelp,
		Example: "  peer logs web -f --tail 20\n  peer logs web --previous\n  peer logs web --all --since 1h --grep 'error|panic'\n" +
			"  peer logs shop -f\n  peer logs -l tier=backend\n  peer logs site/shop -f\n  peer logs shop --since 2h --until 1h -o json",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(labels) > 0 || c.Keys.Namespace() != "" {
				return command.ObjectArgs(0, 1)(cmd, args)
			}
			return command.ObjectArgs(1, 1)(cmd, args)
		},
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if r.req.SinceMs, err = c.Clock.Since(since); err != nil {
				return err
			}
			if r.req.UntilMs, err = c.Clock.Until(until); err != nil {
				return err
			}
			if err := terminal.OneOf("-o", r.output, "", "json"); err != nil {
				return err
			}
			if r.req.Labels, err = command.ParseLabels(labels); err != nil {
				return err
			}
			if !cmd.Flags().Changed("tail") {
				r.req.Tail = allLines
			}
			return r.run(cmd.Context(), args)
		},
	}
	f := cmd.Flags()
	f.StringVarP(&r.req.Container, "container", "c", "", "the container (default: no sidecar or init); with --all, '*' selects all")
	f.BoolVarP(&r.req.Follow, "follow", "f", false, "keep printing new output, also after restarts")
	f.BoolVarP(&r.req.Previous, "previous", "p", false, "print the output from before the last restart")
	f.Int32Var(&r.req.Tail, "tail", 0, "only the last `N` lines (default: all); with 0 and -f, only new lines")
	f.StringVar(&since, "since", "", "only the last `TIME`, as in 10m, or since a time as in 2006-01-02T15:04:05Z")
	f.StringVar(&until, "until", "", "only up to `TIME` ago, as in 10m, or up to a time as in 2006-01-02T15:04:05Z")
	f.StringVarP(&r.output, "output", "o", "", "json: one object per line")
	f.StringVar(&r.req.Grep, "grep", "", "only the lines that match this regular expression; a `PATTERN` that begins with (?i) ignores case")
	f.BoolVar(&r.req.Raw, "raw", false, "don't mask the pod's credentials; takes the right to reveal secrets")
	f.BoolVarP(&r.stamps, "timestamps", "t", false, "print the time before each line")
	f.BoolVar(&r.req.All, "all", false, "print the output of all pods, also of ended ones, each line after its pod's name")
	f.StringSliceVarP(&labels, "label", "l", nil, "print the output of a namespace's pods with this label, `KEY=VALUE`; may be repeated")
	return cmd
}

// allLines is the value of --tail that selects all lines. To the API, so does 0.
const allLines = -1

// logReader runs `peer logs`.
type logReader struct {
	c      *command.Parts
	req    *apiv1.LogsRequest // its tail is that of the flag
	stamps bool
	output string // json, or empty for text
	// printed holds the whole lines that are not written yet.
	printed bytes.Buffer
}

// printOne prints the output of one container, or the requests of a site.
func (r *logReader) printOne(ctx context.Context) error {
	printed := false
	err := r.readOne(ctx, r.req.GetKey(), func(l *apiv1.LogLine) {
		printed = true
		r.print("", l)
	})
	if err == nil && !printed && r.req.GetPrevious() && r.c.Term.HasTerminal() {
		r.c.Term.Say("No output from before a restart. If the pod has moved or was replaced, `peer logs %s --all` has its earlier output.",
			client.KeyOf(r.req.GetKey()))
	}
	return err
}

// readOne calls each for the lines of one container. A tail of 0 selects none of the existing lines.
func (r *logReader) readOne(ctx context.Context, key *apiv1.Key, each func(*apiv1.LogLine)) error {
	req := proto.CloneOf(r.req)
	req.Key, req.All = key, false
	if r.output != "" {
		each = r.withSource(ctx, key, each)
	}

	if req.GetTail() != 0 {
		req.Tail = max(req.GetTail(), 0)
		return r.receive(ctx, req, r.withNotices(each))
	}

	// The last line says where the new ones begin, by the clock of the pod's machine.
	follow, last := req.GetFollow() && !req.GetPrevious(), int64(0)
	req.Tail, req.Follow = 1, false
	if err := r.receive(ctx, req, r.withNotices(func(l *apiv1.LogLine) { last = l.GetTimeNs() })); err != nil || !follow {
		return err
	}

	req.Tail, req.Follow, req.SinceMs = 0, true, max(req.GetSinceMs(), last/int64(time.Millisecond))
	return r.receive(ctx, req, r.withNotices(func(l *apiv1.LogLine) {
		if l.GetTimeNs() > last {
			each(l)
		}
	}))
}

// printMerged prints the output of all selected pods. With named, each line follows its pod's name.
func (r *logReader) printMerged(ctx context.Context, named bool) error {
	req := proto.CloneOf(r.req)
	req.All, req.Tail = true, max(req.GetTail(), 0)
	req.TailEach = r.req.GetAll() && req.GetTail() > 0 && req.GetKey().GetKind() != "" && len(req.GetLabels()) == 0
	if r.req.GetTail() == 0 {
		req.Tail = -1
	}

	return r.receive(ctx, req, r.withNotices(func(l *apiv1.LogLine) {
		switch {
		case req.GetContainer() == "" && l.GetContainer() != usualContainer:
			r.print(l.GetPod()+"/"+l.GetContainer()+" | ", l)
		case named || l.GetPod() != req.GetKey().GetName():
			r.print(l.GetPod()+" | ", l)
		default:
			r.print("", l)
		}
	}))
}

// usualContainer is the name that Compose files and `peer run` give to a pod's container. Lines don't repeat it.
const usualContainer = "app"

// withNotices prints the notices about missing lines, and passes the other lines on.
func (r *logReader) withNotices(each func(*apiv1.LogLine)) func(*apiv1.LogLine) {
	return func(l *apiv1.LogLine) {
		if l.GetStream() == logs.StreamNotice {
			r.flush()
			r.c.Term.Say("%s", l.GetLine())
		} else {
			each(l)
		}
	}
}

// receive calls each for the lines of an answer, and writes once for each message.
func (r *logReader) receive(ctx context.Context, req *apiv1.LogsRequest, each func(*apiv1.LogLine)) error {
	return rpc.ReadLogs(ctx, r.c.Conn.Peer(), req, func(lines []*apiv1.LogLine) error {
		for _, l := range lines {
			each(l)
		}
		r.flush()
		return nil
	})
}

func (r *logReader) flush() {
	_, _ = r.printed.WriteTo(r.c.Term.Logs()) // execute reports an error
	r.printed.Reset()
}

// print prints a line of a container or a site. Only text has the prefix.
func (r *logReader) print(prefix string, l *apiv1.LogLine) {
	if r.output != "" {
		r.printJSON(l)
		return
	}

	if r.stamps {
		prefix += time.Unix(0, l.GetTimeNs()).UTC().Format("2006-01-02T15:04:05.000Z") + " "
	}
	if l.GetStream() == telemetry.StreamAccess {
		prefix += l.GetMachine() + " | "
	}
	r.printed.WriteString(prefix)
	r.printed.Write(bytes.TrimSuffix(l.GetLine(), []byte("\n")))
	r.printed.WriteByte('\n')
}
