package inspect

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds"
)

const historyHelp = `List the changes of an object, a project or the whole cluster, latest first: who changed what. The current revision
is marked *, and those of a deployment that failed lately say so. Only --diff shows values other than images and
replicas. A project's list leaves out the pods that its apps have made, unless --by selects their author.

project/NAME lists the revisions of a project: the change sets that have changed its specs, with their git commit and their
outcome. A deploy or an update has "worked" after a minute of running; one that has failed is "undone", or else "failed".
The newest revision is "rolling out" or "works". An earlier apply is "applied", unless it is known to have failed.
One that has removed all but the project's data is "deleted". A rollback has the commit of the revision that it restores.
One that has lost against a concurrent one is "superseded". The newest is then "mixed" if effects of the loser stay.

Concurrent revisions get a suffix, as in 5.1717, and their merge is called 5.1717+5.4993. People's changes are kept
forever; an object that a loop created is forgotten a day after its deletion.

The audit trail also has changes of users, invite, machine remove, reset-quorum, backup, volume discard, image load
and image rm. It lacks the arguments of exec, reading, logins and pushed images. Refusals, and root's actions on a
member, go to the machine's journal.`

// HistoryCommand returns `peer history`.
func HistoryCommand(c *command.Parts) *cobra.Command {
	var authors api.Authors
	var since, output string
	var diff, audit bool
	cmd := &cobra.Command{
		Use: "history [OBJ|PROJECT]", Short: "List changes and their authors",
		Long: historyHelp,
		Example: "  peer history web --diff\n  peer history project/shop\n" +
			"  peer history --by 'user:*' --since 1h\n  peer history --audit",
		Args:              command.ObjectArgs(0, 1),
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) error {
			diff = diff || c.Reveals()
			if diff && audit {
				return api.Errorf(api.Invalid, "--audit shows no fields; leave out --diff, or use it without --audit")
			}

			from, err := c.Clock.Since(since)
			if err != nil {
				return err
			}
			req := &apiv1.HistoryRequest{By: authors.By, NotBy: authors.NotBy, SinceMs: from, Diff: diff, Audit: audit}
			if project, ok := c.Keys.NamedProject(cmd.Context(), args); ok && !audit {
				return showRevisions(cmd.Context(), c, project, req, output)
			}

			key, err := historyKey(cmd.Context(), c, args, audit)
			if err != nil {
				return err
			}
			req.Key = key
			got, err := c.Conn.Peer().History(cmd.Context(), req)
			if err != nil {
				return c.Keys.WithSuggestion(cmd.Context(), key, err)
			}
			if key.GetName() == "" && key.GetNamespace() != "" {
				got.Entries = ofProject(got.GetEntries(), key.GetNamespace(), len(authors.By) > 0)
			}

			if err := c.RevealHistory(cmd.Context(), got); err != nil {
				return err
			}

			switch {
			case !audit:
				return c.Term.Show(got, output, c.Term.Style().History(got.GetEntries(), diff))
			case !got.GetAudit():
				return api.Errorf(api.Invalid, "the peer of %s is too old for --audit; run `peer upgrade`", got.GetView().GetMachine())
			}
			return c.Term.Show(got, output, c.Term.Style().Audit(got.GetEntries()))
		},
	}
	byAuthors(cmd, &authors)
	cmd.Flags().StringVar(&since, "since", "", "only the last `TIME`, as in 1h, or since a time as in 2006-01-02T15:04:05Z")
	cmd.Flags().BoolVar(&diff, "diff", false, "show the changed fields")
	cmd.Flags().BoolVar(&audit, "audit", false, "list the audit trail: people's changes, exec, cp, forward and reveal, with their origin")
	c.AddRevealFlag(cmd)
	c.Term.TableFlag(cmd, &output)
	return cmd
}

func showRevisions(ctx context.Context, c *command.Parts, project string, req *apiv1.HistoryRequest, output string) error {
	if err := c.Keys.CheckProject(project); err != nil {
		return err
	}
	req.Key = &apiv1.Key{Namespace: project}
	got, err := c.Revisions(ctx, req)
	if err == nil {
		err = c.RevealHistory(ctx, got)
	}
	if err != nil {
		return err
	}
	return c.Term.Show(got, output, c.Term.Style().Revisions(got.GetRevisions(), req.GetDiff()))
}

// historyKey returns the object or project that the arguments of history name. Users are no objects, but the audit trail has their changes.
func historyKey(ctx context.Context, c *command.Parts, args []string, audit bool) (*apiv1.Key, error) {
	if len(args) == 0 {
		return c.Keys.AnyObject(ctx, args)
	}
	if name, isUser := strings.CutPrefix(args[0], "user/"); isUser && audit && name != "" {
		return &apiv1.Key{Kind: "User", Name: name}, nil
	}
	if project, ok := c.Keys.PastProject(ctx, args); ok {
		return &apiv1.Key{Namespace: project}, nil
	}
	return c.Keys.PastObject(ctx, c.Keys.OrNamesake(ctx, args))
}

// ofProject keeps the entries of a namespace; those that loops wrote to pods only with withPods.
func ofProject(entries []*apiv1.HistoryEntry, namespace string, withPods bool) []*apiv1.HistoryEntry {
	return slices.DeleteFunc(entries, func(e *apiv1.HistoryEntry) bool {
		isRoutine := kinds.Catalog().Table(e.GetKey().GetKind()).HasContainers && strings.HasPrefix(e.GetAuthor(), api.LoopAuthor)
		return e.GetKey().GetNamespace() != namespace || (isRoutine && !withPods)
	})
}
