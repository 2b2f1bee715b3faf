package specs

import (
	"context"
	"errors"
	"regexp"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
)

// changeSetName matches the name of a change set. To name an object that looks like one, write its kind too.
var changeSetName = regexp.MustCompile(`^[0-9a-f]{12}$`)

const rollbackHelp = "Restore an earlier spec as a new revision, for one object, a project, or all objects of a change set.\n" +
	"To restore a deleted object, name it; it gets its last spec and images. Without --to, a deployment gets no revision that\n" +
	"had failed before its deletion, or that a percentage had held back. `peer history` lists revisions and change sets.\n" +
	"It prints which revision is back, and what that has changed.\n\n" +
	"A project gets the specs, images and configs of its last earlier revision that has not failed, or of --to, and loses the\n" +
	"objects that it did not have then, except in the namespace default. A pause of their rollouts ends. The command waits\n" +
	"until the pods run, and exits with 8 if the rollback is replaced or not confirmed. Secrets, volumes, the Namespace, and\n" +
	"switches such as a stop stay. So does a job whose newer version has succeeded, since an older migration may fail on its\n" +
	"data. Without --to, it skips revisions in which the project was deleted, and refuses if the newest revision is a\n" +
	"rollback itself.\n\n" +
	"No rollback deletes a volume or a secret. One that was deleted in the last 24 hours comes back with its data.\n\n" +
	"With --with-data, the last change set that took snapshots is undone as a whole, and its volumes continue from them.\n" +
	"The name of a project stands for its last such change set. The newer data is set aside; to undo that, name the\n" +
	"change set of the rollback.\n\n" +
	"Such a rollback consumes the snapshots, moves the volumes back to their machines, and runs changed jobs again. It\n" +
	"waits for each machine with one of the pods or volumes, and resumes after a power cut. Nothing fails over until the\n" +
	"volumes have been copied again."

// RollbackCommand returns `peer rollback`.
func RollbackCommand(c *command.Parts) *cobra.Command {
	var to, note string
	var withData, agreed bool
	timeout := defaultTimeout
	cmd := &cobra.Command{
		Use: "rollback OBJ|PROJECT|CHANGESET", Short: "Restore an earlier spec as a new revision",
		Long: rollbackHelp,
		Example: "  peer rollback web\n  peer rollback web --to 3\n  peer rollback deployment/web\n  peer rollback 5f0c9a3be1d2\n" +
			"  peer rollback project/shop --to 12\n  peer rollback shop --with-data",
		Args:              command.ObjectArgs(1, 1),
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) error {
			req := &apiv1.RollbackRequest{To: to, Message: note, Author: c.Conn.Author()}
			if err := chooseRollback(cmd.Context(), c.Keys, req, args, withData); err != nil {
				return err
			}
			isProject := req.GetKey() != nil && req.GetKey().GetName() == ""
			if cmd.Flags().Changed("timeout") && (withData || !isProject) {
				return errors.New("only the rollback of a project without its data waits for a rollout; leave out --timeout")
			}
			if withData {
				return c.Keys.WithSuggestion(cmd.Context(), req.Key, rollBackWithData(cmd.Context(), c, req, agreed))
			}
			if isProject {
				return rollBackProject(cmd.Context(), c, req, timeout)
			}
			done, err := c.Conn.Peer().Rollback(cmd.Context(), req)
			if err != nil {
				return c.Keys.WithSuggestion(cmd.Context(), req.Key, err)
			}
			c.Term.Applied(done)
			return nil
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "the revision to restore (default: the previous one)")
	cmd.Flags().Var(command.Duration{To: &timeout}, "timeout", "of a project: "+stallUsage)
	cmd.Flags().StringVarP(&note, "message", "m", "", "a note for the history")
	cmd.Flags().BoolVar(&withData, "with-data", false, "restore the volumes too, from the snapshots that a new image or --snapshot has taken")
	cmd.Flags().BoolVarP(&agreed, "yes", "y", false, "with --with-data: don't ask")
	return cmd
}

// rollBackProject restores a revision of a project, and waits until its workloads run.
func rollBackProject(ctx context.Context, c *command.Parts, req *apiv1.RollbackRequest, timeout time.Duration) error {
	project := req.GetKey().GetNamespace()
	if _, err := c.Revisions(ctx, &apiv1.HistoryRequest{Key: req.GetKey()}); err != nil { // an older peer would miss an object
		return err
	}

	err := session(c, timeout).Revise(ctx, project, false, func() (*apiv1.ApplyResponse, error) { return c.Conn.Peer().Rollback(ctx, req) })
	if err == nil {
		c.Term.Say("rolled back; `peer history project/%s` lists the revisions", project)
	}
	return err
}

// chooseRollback sets the change set, the project or the object that the arguments name.
func chooseRollback(ctx context.Context, keys *command.Resolver, req *apiv1.RollbackRequest, args []string, withData bool) (err error) {
	if changeSetName.MatchString(args[0]) {
		if keys.GivenNamespace() != "" {
			return errors.New("a change set is undone as a whole, in all its namespaces; leave out -n")
		}
		req.ChangeSet = args[0]
		return nil
	}

	findProject := keys.ProjectToRollBack
	if withData {
		findProject = keys.ProjectToRestore
	}
	if project, err := findProject(ctx, args); project != "" || err != nil {
		req.Key = &apiv1.Key{Namespace: project}
		return err
	}
	req.Key, err = keys.PastObject(ctx, args)
	return err
}
