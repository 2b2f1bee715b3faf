package containers

import (
	"errors"
	"fmt"

	"github.com/mattn/go-shellwords"
	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
)

const composeRunHelp = `Run one command in a pod of its own, as the Compose files describe the service, and exit with its exit
code. The service need not be deployed, and may be in any profile. Its image is built if it has a build. A tag that is
deployed keeps its digest, unless you give --pull always. The command goes to the entrypoint. The pod has the service's
variables, files and named volumes, but no ports, probes or hooks, and its pre_start does not run. Its volumes must be on
one machine. While a pod of the service runs or is about to, you must name a command.

Dependencies that are missing or stopped start first, and stay until "peer compose down". A deployed service is
never changed, nor are its variables and files: the run fails if it would have to. The pod's own variables and files
are erased with it. No revision of the project results.

In a directory without Compose files, -n PROJECT runs the service as it is deployed, and starts no dependencies.
The rest is as for "peer run --like".`

// ServiceFiles is the source of the services of `peer compose run`.
type ServiceFiles interface {
	// AddFlags adds the flags that choose the files.
	AddFlags(cmd *cobra.Command)
	// Find reports whether there are files. It fails if there are none, and no project is named either.
	Find(cmd *cobra.Command) (bool, error)
	// Prepare starts the dependencies of a service, and calls run with a copy of start that describes the service.
	Prepare(cmd *cobra.Command, service string, start *apiv1.ExecStart, run func(*apiv1.ExecStart) error) error
}

// ComposeRunCommand returns `peer compose run`.
func ComposeRunCommand(c *command.Parts, files ServiceFiles) *cobra.Command {
	o, entrypoint := oneOff{start: &apiv1.ExecStart{Volumes: true}}, ""
	cmd := &cobra.Command{
		Use: "run SERVICE [COMMAND]", Short: "Run a one-off command", Long: composeRunHelp,
		Example: "  peer compose run --rm web rails db:migrate\n  peer compose run -n staging --env-file staging.env --rm tools psql",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New("name a service: peer compose run SERVICE [COMMAND]")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			words, err := splitEntrypoint(entrypoint)
			if err != nil {
				return err
			}

			words = append(words, args[1:]...)
			o.start.KeepsEntrypoint = !cmd.Flags().Changed("entrypoint")
			if len(words) == 0 && !o.start.GetKeepsEntrypoint() { // the container's own command would run, with its entrypoint
				return errors.New("--entrypoint is empty, so name a command: peer compose run SERVICE COMMAND")
			}
			if err := o.complete(c, words); err != nil {
				return err
			}
			return o.runService(cmd, c, files, args[0])
		},
	}
	cmd.Flags().StringVar(&entrypoint, "entrypoint", "", "run this `PROGRAM`, with the command as its arguments")
	cmd.Flags().AddFlagSet(o.flags())
	envFlag(cmd, o.start)
	files.AddFlags(cmd)
	return cmd
}

// runService runs the command in a pod for a service: as the files describe that, or else as it is deployed.
func (o *oneOff) runService(cmd *cobra.Command, c *command.Parts, files ServiceFiles, service string) error {
	ctx := cmd.Context()
	hasFiles, err := files.Find(cmd)
	if err != nil {
		return err
	}
	if err := c.CheckPeers(ctx, "`peer compose run`", withOldPeers); err != nil {
		return err
	}

	if !hasFiles {
		return o.runLike(ctx, c, service)
	}
	return files.Prepare(cmd, service, o.start, func(start *apiv1.ExecStart) error { return o.run(ctx, c, start) })
}

// splitEntrypoint splits the value of --entrypoint into words, as Compose does.
func splitEntrypoint(text string) ([]string, error) {
	parser := shellwords.NewParser()
	words, err := parser.Parse(text)
	if err != nil || parser.Position >= 0 { // it stops at an operator, such as &&
		return nil, fmt.Errorf("--entrypoint %q is not a list of words; close its quotes, and write a script as sh -c 'SCRIPT'", text)
	}
	return words, nil
}
