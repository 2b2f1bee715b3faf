package local

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/daemon"
	"starling.dev/starling/daemon/systemd"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/peer/gossip/join"
)

// upCommand runs a peer in the foreground.
func upCommand(build command.Build) *cobra.Command {
	f := &daemonFlags{build: build}
	c := &cobra.Command{
		Use:   "up",
		Short: "Run a peer; with a new data directory, create a cluster",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, err := f.config(c.ErrOrStderr())
			if err != nil {
				return err
			}
			return runPeer(c.Context(), cfg)
		},
	}
	f.add(c)
	c.Flags().StringVar(&f.cfg.Cluster, "cluster", "", "name of a new cluster (default starling)")
	c.Flags().StringVar(&f.cfg.Network, "network", "", "the source of pod addresses in a new cluster, which can't be changed later: "+
		"routed (a prefix per machine, routed by the others), lan (the prefix of the LAN), "+
		"or cloud (allocated by a loop named cloud) (default routed)")
	return c
}

// runPeer runs a peer until the context ends. SIGTERM stops the peer, but not its pods, unless the machine shuts down.
func runPeer(ctx context.Context, cfg daemon.Config) error {
	systemd.Attach(&cfg)
	err := cfg.Process.Run(ctx, cfg.Data, cfg.Socket, cfg.Logger, func() error {
		d, err := daemon.Open(ctx, cfg)
		if err != nil {
			return err
		}
		return d.Run(ctx)
	})
	isRefused := client.Is(err, api.MachineRemoved) || errors.Is(err, daemon.ErrClusterTooOld)
	if isRefused || errors.Is(err, daemon.ErrCloned) || errors.Is(err, linux.ErrNoIPv6) {
		return &exit.Status{Code: exit.Unable, Err: err}
	}
	return err
}

const joinHelp = "Join a cluster, and run the peer.\n\n" +
	"On a machine that has joined before, `peer join ADDR` without a token tells it the new address of another machine.\n\n" +
	"Also give ADDR, or ADDR:PORT, if the addresses in the token are not reachable, as with a cloud's public address or a\n" +
	"forwarded port."

// joinCommand makes this machine a member of a cluster and runs the peer.
func joinCommand(build command.Build) *cobra.Command {
	f := &daemonFlags{build: build}
	var req daemon.JoinRequest
	var replace string
	var stay bool
	c := &cobra.Command{
		Use:   "join [ADDR] --token TOKEN",
		Short: "Join a cluster, and run the peer",
		Long:  joinHelp,
		Args:  cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 1 {
				req.Addr = args[0]
			}
			if req.Token == "" && (req.Addr == "" || replace != "" || c.Flags().Changed("token")) {
				return daemon.ErrNoToken
			}
			if replace != "" {
				f.cfg.Name, req.Replace = replace, true
			}
			cfg, err := f.config(c.ErrOrStderr())
			if err != nil {
				return err
			}
			if cfg.Process.Restarted() {
				return runPeer(c.Context(), cfg)
			}
			if req.Token == terminal.StdinName {
				_, _ = fmt.Fscan(terminal.InterruptibleReader(c.Context(), c.InOrStdin()), &req.Token) // a missing token is reported as invalid
				if err := c.Context().Err(); err != nil {
					return err
				}
			}
			if err := joinOrRejoin(c, cfg, req); err != nil || stay {
				return err
			}
			return runPeer(c.Context(), cfg)
		},
	}
	f.add(c)
	c.Flags().StringVar(&req.Token, "token", "", "the token that peer invite printed, or - for the standard input")
	c.Flags().StringVar(&replace, "replace", "", "name of a failed machine that this one replaces")
	c.Flags().Var(command.Duration{To: &req.Wait}, "wait",
		"how long to wait for the cluster's call if it can't be reached; see peer invite --call")
	c.Flags().BoolVar(&stay, "no-run", false, "only join, without running the peer")
	return c
}

// joinOrRejoin redeems the token. Without one, it tells a machine that has joined before where the cluster is now.
func joinOrRejoin(c *cobra.Command, cfg daemon.Config, req daemon.JoinRequest) error {
	if !c.Flags().Changed("token") {
		name, err := daemon.Rejoin(c.Context(), cfg, req.Addr)
		if err == nil {
			fmt.Fprintf(c.ErrOrStderr(), "Found %s at %s. This machine's peer will dial it there.\n", name, req.Addr)
		}
		return err
	}

	warning, err := daemon.Join(c.Context(), cfg, req)
	if err != nil {
		if os.Getenv(joinCodeEnv) != "" {
			fmt.Fprintln(c.OutOrStdout(), "code:", joinCode(err))
		}
		return err
	}
	fmt.Fprintln(c.ErrOrStderr(), "This machine has joined the cluster.")
	if warning != "" {
		fmt.Fprintln(c.ErrOrStderr(), warning)
	}
	return nil
}

// joinCodeEnv asks `peer join` to print the code of its failure. `peer machine add` sets it, since the exit code is always 1.
const joinCodeEnv = "PEER_JOIN_CODE"

// joinCode returns the code of a failed join. If the machine is in a cluster already, that cluster's ID follows.
func joinCode(err error) string {
	var joined interface{ Cluster() string }
	switch {
	case errors.Is(err, join.ErrNoPeer):
		return api.MachineUnreachable
	case errors.As(err, &joined):
		return api.AlreadyExists + " " + joined.Cluster()
	}
	return api.CodeOf(err)
}

// helperCommand is a command that another program runs: containerd a container's logger, and the peer the guard
// of a leased pod.
func helperCommand(use string, run func([]string) error) *cobra.Command {
	return &cobra.Command{
		Use: use, Hidden: true, DisableFlagParsing: true,
		RunE: func(_ *cobra.Command, args []string) error { return run(args) },
	}
}

// serveSitesCommand runs the process that serves sites.
func serveSitesCommand() *cobra.Command {
	return &cobra.Command{
		Use: "serve-sites", Hidden: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log := slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil)).With("part", "sites")
			// These are pipes to a peer that may end first. A failed write to the command's output would end the sites too.
			return sites.Serve(cmd.Context(), os.Stdin, os.Stdout, log)
		},
	}
}

// deputyCommand looks after the volumes and their pods while no peer runs.
func deputyCommand() *cobra.Command {
	return &cobra.Command{
		Use: "deputy DIR NAMESPACE", Hidden: true, Args: cobra.ExactArgs(2),
		Run: func(cmd *cobra.Command, args []string) {
			volumes.Deputize(cmd.Context(), args[0], func() { _ = oci.ResumeAll(args[1]) }) // the next peer tries again
		},
	}
}
