package specs

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/deploy"
)

const fromDockerHelp = `With --from-docker, take over the project that this machine's Docker runs, with its images and its data. Its ports
open once it is ready; if it fails before, Docker's containers run again. After an interruption, repeat the command.

A takeover needs the role admin, and refuses files whose mounts or variables differ from those of the containers. A
service without a health check or ports is ready after a few seconds, or after 30 if it has crashed. A read-only mount
that is too large for a config becomes a volume. A directory that has become a volume stays one until you rename it.

It stops before Docker does if a service would lose a way in: a published port, a route in its labels or in Traefik's
files, or HTTPS for a host. A Site that you add with -f replaces the routes of its service. --yes does not accept such a
loss; --allow-unreachable does.

A service without ports and sites also loses a proxy or tunnel in its network that belongs to another project, or that
--without leaves out. One that is left out counts for the services that its command or mounted settings name. If these
don't show its routes, it also counts for those in its depends_on, those with VIRTUAL_HOST, and those on which no other
service depends. A tunnel that stays loses a proxy in its network that is left out, unless its extra_hosts have the
name of the proxy's service or container.`

// fromDocker holds the flags of `peer deploy --from-docker`.
type fromDocker struct{ on, noFallback, allowUnreachable bool }

func (d *fromDocker) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&d.on, "from-docker", false, "take over the Compose project that this machine's Docker runs")
	f.BoolVar(&d.noFallback, "no-fallback", false, "with --from-docker: open the ports at the start, and never go back to Docker after it")
	f.BoolVar(&d.allowUnreachable, "allow-unreachable", false, "with --from-docker: accept that services lose routes or ports")
	for _, other := range []string{"name", "builder", "snapshot", "prune"} {
		cmd.MarkFlagsMutuallyExclusive("from-docker", other)
	}
}

var errNoProject = errors.New("--from-docker needs the project's Compose file; run it in that directory, or name the file with -f")

func (d fromDocker) run(ctx context.Context, c *command.Parts, session deploy.Session, from sources, note string) error {
	if !d.on {
		return errors.New("--no-fallback and --allow-unreachable need --from-docker")
	}
	if len(from.files) == 0 {
		return errNoProject
	}
	return d.takeOver(ctx, c, session, from, note)
}
