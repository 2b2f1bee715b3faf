package specs

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/compose"
	"starling.dev/starling/deploy"
)

// DeployCommand returns `peer deploy`.
func DeployCommand(c *command.Parts) *cobra.Command {
	var from sources
	var name, note string
	var docker fromDocker
	d := deploy.Session{Timeout: 5 * time.Minute}
	cmd := &cobra.Command{
		Use: "deploy [DIR]", Short: "Build and run a directory's Compose file or Dockerfile", Args: cobra.MaximumNArgs(1),
		Long: "Build the images of a Compose file or a Dockerfile, send the layers that the cluster lacks, and follow the rollout.\n" +
			"If it fails, go back to the specs from before. A Dockerfile alone becomes a deployment; if that exists, only its\n" +
			"image changes.\n\n" + fromDockerHelp,
		Example: "  peer deploy\n  peer deploy ./shop --on ssh://root@m1\n  peer deploy -f compose.yaml -f production.yaml\n" +
			"  sudo peer deploy --from-docker --without traefik,watchtower",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			ctx, dir := cmd.Context(), append(args, ".")[0]
			d.Peer, d.Author, d.Log, d.Say, d.Applied = c.Conn.Peer(), c.Conn.Author(), c.Term.RawErrs, c.Term.Say, c.Term.Applied
			d.Snapshot, d.NoSnapshot = snapshotChoice(cmd)
			if len(from.files) == 0 {
				from.files = compose.Find(dir)
			} else if len(args) > 0 {
				return errors.New("name a directory or files, not both")
			}
			if docker != (fromDocker{}) {
				return docker.run(ctx, c, d, from, note)
			}
			var specs []specFile
			var edits []*apiv1.Edit
			switch from.compose.Build = d.Build; {
			case len(from.files) > 0 && name != "":
				return errors.New("--name is for a Dockerfile alone; --project names a Compose project")
			case len(from.files) > 0:
				specs, edits, err = readEdits(ctx, c, from)
			default:
				if _, err = from.project(ctx); err == nil {
					edits, err = d.Dockerfile(ctx, dir, name)
				}
			}
			if err != nil {
				return err
			}
			if err := d.RollOut(ctx, noteOf(note, specs), edits); err != nil {
				return located(err, specs)
			}
			printURLs(ctx, c, edits)
			return nil
		},
	}
	from.flags(cmd)
	snapshotFlag(cmd)
	cmd.Flags().StringVar(&name, "name", "", "Dockerfile: the deployment, as NAME or NAMESPACE/NAME (default: the directory's name)")
	cmd.Flags().StringVar(&d.Builder, "builder", "", "docker, podman or buildah (default: the first that works)")
	cmd.Flags().Var(command.Duration{To: &d.Timeout}, "timeout",
		"go back if the rollout makes no progress for this long, or for as long as a probe needs")
	cmd.Flags().StringVarP(&note, "message", "m", "", "a note for the history")
	docker.flags(cmd)
	return cmd
}
