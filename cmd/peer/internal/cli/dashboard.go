package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
	dashboard "starling.dev/starling/cmd/peer/internal/web"
)

func dashboardCommand(c *cli) *cobra.Command {
	var port uint16
	var noBrowser bool
	cmd := &cobra.Command{
		Use: "dashboard", Short: "Open the cluster in a browser", Aliases: []string{"ui"},
		Long: "Serve a page about the cluster on this computer's loopback, and open it. It has your rights, and ends with this command.\n" +
			"The link contains a token. Anyone on this computer who has it can act as you.",
		Example: "  peer dashboard\n  peer --on production dashboard --port 8001 --no-browser",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			if _, err := c.conn.peer().Machines(ctx, &apiv1.MachinesRequest{}); err != nil {
				return err
			}
			l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(port))))
			if err != nil {
				return fmt.Errorf("listen on port %d of this computer: %w; choose another with --port", port, err)
			}

			name, _, _ := c.conn.context() // the call above has used it
			server := dashboard.New(dashboard.Config{
				Peer: c.conn.peer(), Program: dashboardProgram{c}, Author: c.conn.author(), Context: name,
			})
			c.term.print(server.Link(l) + "\n")
			c.term.say("The dashboard runs at this link until you press Ctrl-C.")
			if browser := browserCommand(c.env); browser != nil && !noBrowser && c.term.hasTerminal() {
				defer openInBrowser(browser, server.Link(l))()
			}
			return server.Serve(ctx, l)
		},
	}
	cmd.Flags().Uint16Var(&port, "port", 0, "listen on this `PORT` of 127.0.0.1 (default: a free one)")
	cmd.Flags().BoolVar(&noBrowser, "no-browser", false, "only print the link")
	return cmd
}

// openInBrowser opens a link through a private file, since other users of the computer can read a command line. It returns the
// function that removes the file. If anything fails, the printed link remains.
func openInBrowser(browser []string, link string) (remove func()) {
	f, err := os.CreateTemp("", "starling-dashboard-*.html")
	if err != nil {
		return func() {}
	}

	_, err = fmt.Fprintf(f, `<!doctype html><meta http-equiv="refresh" content="0;url=%s">`, link)
	if errors.Join(err, f.Close()) == nil {
		cmd := exec.Command(browser[0], append(browser[1:], f.Name())...)
		detachFromTerminal(cmd)
		go func() { _ = cmd.Run() }()
	}
	return func() { _ = os.Remove(f.Name()) }
}

// browserCommand returns the command that opens a file, or nil if there is no desktop. Under sudo, it would start a browser as root.
func browserCommand(env func(string) string) []string {
	switch {
	case env("SUDO_USER") != "":
		return nil
	case runtime.GOOS == "darwin":
		return []string{"open"}
	case runtime.GOOS == "windows":
		return []string{"rundll32", "url.dll,FileProtocolHandler"}
	case env("DISPLAY")+env("WAYLAND_DISPLAY") != "":
		return []string{"xdg-open"}
	}
	return nil
}

// dashboardProgram implements [dashboard.Program].
type dashboardProgram struct{ c *cli }

// fork returns a command line with its own terminal and caches, which shares the connection to the peer.
func (p dashboardProgram) fork(in io.Reader, out io.Writer) *cli {
	c := newCLI(p.c.build, &terminal{in: in, out: out, errs: out, clock: p.c.clock}, p.c.env)
	c.conn.client, c.conn.inherited = p.c.conn.peer(), p.c.conn.author()
	return c
}

// Run implements [dashboard.Program].
func (p dashboardProgram) Run(ctx context.Context, args []string, in io.Reader, out io.Writer) int {
	return p.fork(in, out).execute(ctx, args)
}

// Spec implements [dashboard.Program].
func (p dashboardProgram) Spec(ctx context.Context, key api.Key) (spec, base string, err error) {
	if base, err = p.c.conn.headOf(ctx, key); err != nil {
		return "", "", err
	}
	o, err := p.c.conn.getOne(ctx, client.KeyTo(key))
	if err != nil {
		return "", "", err
	}
	return text.ObjectYAML(&apiv1.Object{Key: o.GetKey(), Rev: o.GetRev(), Fields: o.GetFields()}), base, nil
}

// Parse implements [dashboard.Program].
func (p dashboardProgram) Parse(ctx context.Context, spec string) ([]*apiv1.Edit, func(error) error, error) {
	files := []rawFile{{"spec", []byte(spec)}}
	specs, err := parseFiles(p.fork(nil, io.Discard).keys.kindsFor(ctx, files), files)
	return applyEdits(specs), func(err error) error { return located(err, specs) }, err
}
