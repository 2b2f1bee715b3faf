package specs

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/takeover"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/compose"
	"starling.dev/starling/deploy"
)

// RunFiles gives `peer compose run` its service from Compose files.
type RunFiles struct {
	parts   *command.Parts
	from    sources
	session deploy.Session
	noDeps  bool
	pull    string
}

// NewRunFiles returns the files of one command.
func NewRunFiles(c *command.Parts) *RunFiles {
	// Deployed services may name the tag of a build, or follow it.
	return &RunFiles{parts: c, session: deploy.Session{Timeout: defaultTimeout, FailOnMissingImage: true, MovesNoTag: true}}
}

// AddFlags adds the flags that choose the files, the dependencies to start, and the builds.
func (r *RunFiles) AddFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVarP(&r.from.files, "filename", "f", nil, "a Compose file; may be repeated")
	r.from.composeFlags(cmd)
	f.BoolVar(&r.noDeps, "no-deps", false, "start no dependencies, and wait for none")
	f.StringVar(&r.pull, "pull", "missing", "when to look up the service's tag: missing (only if it is not deployed) or always")
	f.StringVar(&r.session.Builder, "builder", "", "docker, podman or buildah (default: the first that works)")
	f.Var(command.Duration{To: &r.session.Timeout}, "timeout", "how long the dependencies may make no progress")
	r.parts.AddYesFlag(cmd)
	command.Tolerate(cmd, "build", "")
}

// Find reports whether there are files. It fails if there are none, and no project is named either.
func (r *RunFiles) Find(cmd *cobra.Command) (bool, error) {
	if r.pull != "always" && r.pull != "missing" {
		return false, fmt.Errorf("--pull %s: write always or missing", r.pull)
	}
	if len(r.from.files) == 0 {
		if err := FindFiles(cmd, "."); err != nil {
			return false, err
		}
	}

	switch {
	case len(r.from.files) > 0:
		return true, nil
	case r.parts.Keys.GivenNamespace() == "":
		return false, errNoFile
	case r.pull == "always" || cmd.Flags().Changed("build"):
		return false, errors.New("--build and --pull always need a Compose file")
	}
	return false, r.from.refuseComposeFlags()
}

// Prepare builds a service, starts its dependencies, and calls run with a copy of start that describes the service. It prints nothing to
// the standard output, which belongs to the command.
func (r *RunFiles) Prepare(cmd *cobra.Command, service string, start *apiv1.ExecStart, run func(*apiv1.ExecStart) error) error {
	ctx, c := cmd.Context(), r.parts
	r.session.Peer, r.session.Author, r.session.Log, r.session.Say = c.AskingPeer(), c.Conn.Author(), c.Term.RawErrs, c.Term.Say
	wanted := compose.RunOptions{
		Service: service, Container: start.GetContainer(), NoDeps: r.noDeps, NoVolumes: !start.GetVolumes(), Pull: r.pull == "always",
	}

	return r.from.retryIfOvertaken(c, func() (bool, error) {
		plan, err := r.read(ctx, wanted)
		if err != nil {
			return false, err
		}
		if err := r.startDependencies(ctx, plan); err != nil {
			return false, err
		}

		start := proto.CloneOf(start)
		start.Key, start.Container, start.Spec, start.Objects = client.KeyTo(plan.Workload), plan.Container, plan.Spec, plan.Objects
		if !plan.HasEntrypoint && len(start.GetArgs()) > 0 {
			start.KeepsEntrypoint = false
		}
		return false, c.WithConsent(ctx, func(confirmed bool) error {
			start.Confirmed = confirmed
			return run(start)
		})
	})
}

// read reads the files, and builds the images that the run needs.
func (r *RunFiles) read(ctx context.Context, wanted compose.RunOptions) (*compose.Run, error) {
	c, from := r.parts, r.from
	from.compose.Files = from.files
	if err := from.nameProject(c.Keys.GivenNamespace()); err != nil {
		return nil, err
	}

	o := from.compose
	o.Environment, o.Cluster, o.Adoption = os.Environ(), c.Conn.Peer(), takeover.Finished(c.Conn.Peer())
	showLoaderWarnings(c.Term.Errs)
	plan, err := terminal.Interruptible(ctx, func() (*compose.Run, error) { return compose.ReadRun(ctx, o, wanted) })
	if err != nil {
		return nil, err
	}
	if err := from.checkChosen(c.Keys, plan.Workload.Namespace); err != nil {
		return nil, err
	}

	remarks(c.Term, plan.Omitted, plan.Notes)
	return plan, plan.Build(ctx, r.session.Build)
}

// startDependencies makes the edits that precede the command, and waits for the dependencies.
func (r *RunFiles) startDependencies(ctx context.Context, plan *compose.Run) error {
	t := r.parts.Term
	if len(plan.Edits) > 0 {
		request := &apiv1.ApplyRequest{
			Edits: plan.Edits, OneOff: true, Message: "for a one-off command", Author: r.session.Author, NoSnapshot: true,
		}
		done, err := r.session.Peer.Apply(ctx, request)
		if err != nil {
			return client.AsError(err)
		}
		t.Note(t.Style().Applied(done))
		t.Warn(done.GetWarnings())
	}

	if err := r.await(ctx, plan.Required); err != nil {
		const remedy = "A run changes no deployed service. `peer deploy` gives it the current files, and --no-deps runs the command without it"
		return fmt.Errorf("a dependency is not ready, so the command has not run: %w\n%s", err, remedy)
	}
	if err := r.await(ctx, plan.Wanted); err != nil && ctx.Err() == nil { // it may be waiting for this very command
		t.Say("warning: %v", err)
	}
	return ctx.Err()
}

func (r *RunFiles) await(ctx context.Context, workloads []api.Key) error {
	if len(workloads) == 0 {
		return nil
	}

	var keys []*apiv1.Key
	for _, key := range workloads {
		keys = append(keys, client.KeyTo(key))
	}
	return r.session.Await(ctx, keys, nil)
}
