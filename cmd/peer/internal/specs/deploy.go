package specs

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/deploy"
)

const deployHelp = "Build the images of a Compose file or a Dockerfile, send the layers that the cluster lacks, and follow the rollout.\n" +
	"If it fails, go back to the specs from before, unless a new program may have changed data. A Dockerfile alone becomes\n" +
	"a deployment; if that exists, only its image changes.\n\n" +
	namespaceHelp + "\n\n" +
	"COMPOSE_FILE names the files; without it, compose.override.yaml is read if it exists. Specs beside a Compose file get\n" +
	"the digests of its builds. Images are built for the architecture of the machine that answers, and named by digest.\n" +
	"The cache of buildah 1.28 overlooks a changed argument that only ENV uses; set no_cache: true then.\n" +
	"--dry-run builds too, so that its plan has the digests, but sends nothing.\n\n" +
	"The command succeeds when all pods are ready, and each program without a probe has run for three seconds.\n" +
	"A Dockerfile with one port and no HEALTHCHECK is ready when that port accepts connections.\n" +
	"A failed job runs again; scheduled and manual jobs are neither started nor awaited.\n" +
	"The cluster watches for another minute, also after an interruption, and goes back if a pod fails.\n\n" +
	"It fails if a container fails three times in a row (for a minute, if several services change), a job fails, or a\n" +
	"deployment rejects its revision. A missing image may be loaded or pushed until --timeout; `peer compose up` fails\n" +
	"after three attempts to get it. It exits with 8, and undoes nothing, if another change replaces this one, if a pause\n" +
	"keeps it from all pods, or if it is not confirmed: only silent machines hold it up until --timeout, or the peer is gone.\n\n" +
	"After a failure, all changed objects go back, and new ones stay. None goes back if a job still runs, if a job or a\n" +
	"pod has run to its end, if a new image has started in a workload whose spec.rollback is 0s, as by default with\n" +
	"volumes, or if another deploy or change has followed. The command then says what runs which revision, and how to go back.\n\n" +
	fromDockerHelp

// DeployCommand returns `peer deploy`.
func DeployCommand(c *command.Parts) *cobra.Command { return deployCommand(c, deploy.Session{}) }

// ComposeUpCommand is like DeployCommand, but does not wait for a missing image.
func ComposeUpCommand(c *command.Parts) *cobra.Command {
	return deployCommand(c, deploy.Session{FailOnMissingImage: true})
}

func deployCommand(c *command.Parts, d deploy.Session) *cobra.Command {
	var from sources
	var name, note string
	var docker fromDocker
	d.Timeout = defaultTimeout
	cmd := &cobra.Command{
		Use: "deploy [DIR]", Short: "Build and run a directory's Compose file or Dockerfile", Args: cobra.MaximumNArgs(1),
		Long: deployHelp,
		Example: "  peer deploy\n  peer deploy ./shop --on ssh://root@m1\n  peer deploy -f compose.yaml -f production.yaml\n" +
			"  sudo peer deploy --from-docker --without traefik,watchtower",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			ctx, dir := cmd.Context(), append(args, ".")[0]
			d.Peer, d.Author, d.Log, d.Say, d.Applied = c.AskingPeer(), c.Conn.Author(), c.Term.RawErrs, c.Term.Say, c.Term.Applied
			d.Snapshot, d.NoSnapshot = snapshotChoice(cmd)
			if len(from.files) == 0 {
				if err := FindFiles(cmd, dir); err != nil {
					return err
				}
			} else if len(args) > 0 {
				return errors.New("name a directory or files, not both")
			}
			switch {
			case len(from.files) > 0 && name != "":
				return errors.New("--name is for a Dockerfile alone; --project names a Compose project")
			case docker != (fromDocker{}):
				return docker.run(ctx, c, d, from, note)
			}
			d.DryRun = c.DryRun()
			from.compose.Build = d.Build
			return from.retryIfOvertaken(c, func() (bool, error) { return deployFiles(ctx, c, d, from, target{dir, name}, note) })
		},
	}
	from.flags(cmd)
	snapshotFlag(cmd)
	cmd.Flags().StringVar(&name, "name", "", "Dockerfile: the deployment, as NAME or NAMESPACE/NAME (default: the directory's name)")
	cmd.Flags().StringVar(&d.Builder, "builder", "", "docker, podman or buildah (default: the first that works)")
	cmd.Flags().Var(command.Duration{To: &d.Timeout}, "timeout", stallUsage)
	cmd.Flags().StringVarP(&note, "message", "m", "", "a note for the history")
	docker.flags(cmd)
	c.AddDryRunFlag(cmd)
	c.AddYesFlag(cmd)
	cmd.Flag("yes").Usage += ", or a takeover begins"
	cmd.MarkFlagsMutuallyExclusive("dry-run", "from-docker")
	command.Tolerate(cmd, "detach", "d")
	command.Tolerate(cmd, "build", "")
	command.Tolerate(cmd, "wait", "")
	return cmd
}

// target is the directory of a deploy, and the name of the deployment for a Dockerfile alone.
type target struct{ dir, name string }

// deployFiles reads and builds files, and rolls them out, or shows the plan of that.
func deployFiles(
	ctx context.Context, c *command.Parts, d deploy.Session, from sources, to target, note string,
) (isWritten bool, err error) {
	var specs []specFile
	var edits []*apiv1.Edit
	if len(from.files) > 0 {
		specs, edits, err = readEdits(ctx, c, from)
	} else if _, err = from.project(ctx); err == nil {
		edits, err = buildDockerfile(ctx, c, d, to.dir, to.name)
	}
	if err != nil {
		return false, err
	}
	if d.DryRun {
		return false, located(planDeploy(ctx, c, d, edits), specs)
	}

	d.Commit = gitCommit(ctx, append(from.files, to.dir)[0])
	d.Applied = func(done *apiv1.ApplyResponse) {
		isWritten = true
		c.Term.Applied(done)
	}
	if err := d.RollOut(ctx, noteOf(note, specs), edits); err != nil {
		return isWritten, located(err, specs)
	}
	printURLs(ctx, c, edits)
	return true, nil
}

// buildDockerfile builds a directory, and returns the edits of its deployment in the chosen namespace.
func buildDockerfile(ctx context.Context, c *command.Parts, d deploy.Session, dir, name string) ([]*apiv1.Edit, error) {
	given := c.Keys.GivenNamespace()
	if namespace, _, ok := strings.Cut(name, "/"); ok && given != "" && namespace != given {
		return nil, fmt.Errorf("--name %s and -n %s name two namespaces; give one of them", name, given)
	}
	d.Namespace = c.Keys.NamespaceOfNames()
	return d.Dockerfile(ctx, dir, name)
}

// planDeploy prints the plan for a rollout of some edits.
func planDeploy(ctx context.Context, c *command.Parts, d deploy.Session, edits []*apiv1.Edit) error {
	request, err := d.Planned(ctx, edits)
	if err != nil {
		return err
	}
	_, err = c.Plan(ctx, request, "")
	return err
}
