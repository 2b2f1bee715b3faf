package containers

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
)

const registryHelp = `Serve the cluster's images as a registry on a loopback port, 5000 by default. Only you and root can use it.

In specs, localhost:5000/shop:1 is localhost/shop:1, and localhost:5000/registry.example/shop:1 is
registry.example/shop:1. A push ends when a second machine has the image, if one can be reached. The image must
include the architecture of the machine that takes it.`

// ForwardCommand returns `peer forward`.
func ForwardCommand(c *command.Parts) *cobra.Command {
	cmd := &cobra.Command{
		Use: "forward OBJ LOCAL:REMOTE", Short: "Forward a local port to a pod, or to the registry",
		Long:              "Listen on a loopback port of this computer, and forward each connection to a port of the pod, or to a ready pod of\nthe deployment or service. Local port 0 picks a free port.",
		Example:           "  peer forward web 8080:8080\n  peer forward web 0:8080\n  peer forward service/web 8080:80",
		Args:              command.ExactArgs(2, "a pod and its ports"),
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := c.Keys.OneObject(cmd.Context(), c.Keys.OrHost(cmd.Context(), args[:1]))
			if err != nil {
				return err
			}
			local, remote, err := parsePorts(args[1])
			if err != nil {
				return err
			}
			return forwardedPort{Peer: c.Conn.Peer(), Number: local, Say: c.Term.Say}.ToPod(cmd.Context(), key, remote)
		},
	}
	cmd.AddCommand(&cobra.Command{
		Use: "registry [PORT]", Short: "Push and pull images through a local port", Args: cobra.MaximumNArgs(1),
		Long:    registryHelp,
		Example: "  peer forward registry &\n  podman push --tls-verify=false shop:1 localhost:5000/shop:1",
		RunE: func(cmd *cobra.Command, args []string) error {
			port, err := strconv.ParseUint(append(args, "5000")[0], 10, 16)
			if err != nil {
				return fmt.Errorf("%q is not a port; for an object of this name, write its kind, as in deployment/registry", args[0])
			}
			return forwardedPort{Peer: c.Conn.Peer(), Number: uint16(port), Say: c.Term.Say}.ToRegistry(cmd.Context())
		},
	})
	return cmd
}

// parsePorts parses "LOCAL:REMOTE", or "PORT" for both. Local port 0 selects any free port.
func parsePorts(s string) (local, remote uint16, err error) {
	first, second, two := strings.Cut(s, ":")
	if !two {
		second = first
	}
	l, errL := strconv.ParseUint(first, 10, 16)
	r, errR := strconv.ParseUint(second, 10, 16)
	if errL != nil || errR != nil || r == 0 {
		return 0, 0, fmt.Errorf("%q: write two ports, between 1 and 65535, as in 8080:80", s)
	}
	return uint16(l), uint16(r), nil
}
