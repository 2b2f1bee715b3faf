package dashboard

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/cmd/peer/internal/web"
)

// Command returns `peer dashboard`.
func Command(c *command.Parts, run RunFunc) *cobra.Command {
	var port uint16
	var noBrowser bool
	cmd := &cobra.Command{
		Use: "dashboard", Short: "Open the cluster in a browser", Aliases: []string{"ui"},
		Long: "Serve a page about the cluster on this computer's loopback, and open it. It has your rights, and ends with this command.\n" +
			"It shows apps and their problems, and deploys an image or a pasted Compose file. Pasted text reads no file or variable\n" +
			"of this computer.\n\n" +
			"The link contains a token. Anyone on this computer who has it can act as you.\n" +
			"It needs a browser of 2024 or later.",
		Example: "  peer dashboard\n  peer --on production dashboard --port 8001 --no-browser\n" +
			"  ssh -t -L 8001:127.0.0.1:8001 root@m1 peer dashboard --port 8001",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			if _, err := c.Conn.Peer().Machines(ctx, &apiv1.MachinesRequest{}); err != nil {
				return err
			}
			l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(port))))
			if err != nil {
				return fmt.Errorf("listen on port %d of this computer: %w; choose another with --port", port, err)
			}

			name, _, _ := c.Conn.Context() // the call above has used it
			server := web.New(web.Config{
				Peer: c.Conn.Peer(), Program: dashboardProgram{c, run}, Author: c.Conn.Author(), Context: name,
				Namespace: c.Keys.NamespaceOfNames(),
			})
			c.Term.Print(server.Link(l) + "\n")
			c.Term.Say("The dashboard runs at this link until you press Ctrl-C.")
			if browser := browserCommand(c.Env); browser != nil && !noBrowser && c.Term.HasTerminal() {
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
		terminal.DetachFromTerminal(cmd)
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
