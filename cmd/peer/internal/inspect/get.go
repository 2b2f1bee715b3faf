package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/selector"
)

const getHelp = "List the objects of a kind, or print one. The table of `peer get namespaces` lists the projects too.\n" +
	"Other tools' words for kinds, such as deploy and svc, list one namespace as they do there, unless you add -A.\n\n" +
	"The output of -o yaml and -o json can be applied again; the status, and objects that loops created, are then ignored.\n" +
	"With -o wide, PARENT is the revision that a pod runs, and REV counts its own changes.\n\n" +
	"A time without a zone is by this computer's clock. --at takes the end of a day or minute, and --since of other\n" +
	"commands its beginning."

// GetCommand returns `peer get`.
func GetCommand(c *command.Parts) *cobra.Command {
	var output, at string
	var labels []string
	var follow bool
	var authors api.Authors
	cmd := &cobra.Command{
		Use: "get [KIND|OBJ]", Short: "List and print objects",
		Long:              getHelp,
		Example:           "  peer get pods -o wide\n  peer get web -o yaml\n  peer get web --at 3\n  peer get pods -w --not-by 'loop:*'",
		Args:              command.ObjectArgs(0, 2),
		ValidArgsFunction: c.Complete.GetArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if other := listOfNonObjects(cmd, c.Keys, args); other != nil {
				return other.RunE(cmd, nil)
			}
			req, err := getRequest(cmd.Context(), c.Keys, args)
			if err != nil {
				return err
			}
			if all, _ := cmd.Flags().GetBool("all-namespaces"); !all && len(args) == 1 {
				narrowCounterpart(cmd.Context(), c, req, args[0])
			}
			if !follow && !authors.Any() {
				return errors.New("--by and --not-by filter the changes that -w shows; use `peer history` for earlier changes")
			}
			if follow {
				return followObjects(cmd.Context(), c, req, authors, output)
			}
			if req.At, err = c.Clock.RevisionOrTime(at); err != nil {
				return fmt.Errorf("--at: %w", err)
			}
			if at != "" {
				if req.GetName() == "" {
					return fmt.Errorf("--at needs one object: peer get OBJ --at REV")
				}
				if output == "" {
					output = "yaml" // a table would only show that the object exists
				}
			}
			if shown := text.TablePaths(req.GetKind()); shown != nil && output == "" && req.GetName() == "" {
				req.Paths = append(shown, "spec.labels", pod.FieldSleep)
			}
			p := c.Conn.Peer()
			got, err := p.Get(cmd.Context(), req)
			if client.Is(err, api.NotFound) && len(args) == 1 {
				err = mistakenKind(cmd.Context(), c.Keys, req, args[0], err)
			}
			if err != nil {
				key := &apiv1.Key{Kind: req.GetKind(), Namespace: req.GetNamespace(), Name: req.GetName()}
				return c.Keys.WithSuggestion(cmd.Context(), key, err)
			}
			return showObjects(cmd.Context(), c, req, got, labels, output)
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "", "json, yaml, wide or name")
	cmd.Flags().StringVar(&at, "at", "", "the object at revision `REV`, or at a time as in 2006-01-02 or 2006-01-02T15:04:05Z")
	cmd.Flags().StringSliceVarP(&labels, "label", "l", nil, "only objects with this label, `KEY=VALUE`; may be repeated")
	cmd.Flags().BoolVarP(&follow, "watch", "w", false, "print the objects, and then every change")
	byAuthors(cmd, &authors)
	cmd.MarkFlagsMutuallyExclusive("watch", "at")
	cmd.MarkFlagsMutuallyExclusive("watch", "label")
	return cmd
}

// listOfNonObjects returns the command for `get events` or `get images`, with the same -o, or nil.
func listOfNonObjects(cmd *cobra.Command, keys *command.Resolver, args []string) *cobra.Command {
	if len(args) != 1 || (args[0] != "events" && args[0] != "images") || keys.IsTaken(cmd.Context(), args[0]) {
		return nil
	}
	if slices.ContainsFunc([]string{"at", "label", "watch", "by", "not-by"}, cmd.Flags().Changed) {
		return nil
	}

	other, _, err := cmd.Root().Find(args)
	if err != nil || other.Flags().Set("output", cmd.Flag("output").Value.String()) != nil {
		return nil
	}
	return other
}

// whenNone has, by kind, the hint below an empty table.
var whenNone = map[string]string{
	"Service": "A deployment needs no Service: other pods reach it by its name. `peer apps` lists the names and URLs.",
}

// showObjects completes and filters the answer to a request, and prints it.
func showObjects(
	ctx context.Context, c *command.Parts, req *apiv1.GetRequest, got *apiv1.GetResponse, labels []string, output string,
) (err error) {
	isTable, one := output == "" || output == "wide", req.GetName() != ""
	if selector.Is(api.Key{Kind: req.GetKind()}) && !one && isTable {
		if got.Objects, err = withProjects(ctx, c.Conn.Peer(), got.GetObjects()); err != nil {
			return err
		}
	}
	if got.Objects, err = labelled(got.GetObjects(), labels); err != nil {
		return err
	}

	if isTable && len(got.GetObjects())+len(labels) == 0 && whenNone[req.GetKind()] != "" {
		defer c.Term.Say("%s", whenNone[req.GetKind()])
	}

	c.Keys.Knowing(ctx, got.GetObjects())
	if isTable {
		markAsleep(ctx, c.Conn.Peer(), req, got.GetObjects())
	}
	if output == "yaml" && c.Keys.Default() != "" {
		c.Term.Print(qualifiedYAML(got.GetObjects(), one))
		c.Term.View(got.GetView())
		return nil
	}
	return printObjects(c.Term, got, output, one)
}

// markAsleep replaces the phase of the pods that sleep, for a table. Only the findings of their machines tell which do.
func markAsleep(ctx context.Context, p *client.Client, req *apiv1.GetRequest, list []*apiv1.Object) {
	if !slices.ContainsFunc(list, func(o *apiv1.Object) bool { return api.Fields(o.GetFields()).Has(pod.FieldSleep) }) {
		return
	}

	key := &apiv1.Key{Kind: req.GetKind(), Namespace: req.GetNamespace(), Name: req.GetName()}
	got, _ := p.Status(ctx, &apiv1.StatusRequest{Key: key}) // without an answer, the phases stay
	phases := map[string]string{}
	for _, state := range got.GetObjects() {
		phases[state.GetObject().GetId()] = text.ObservedPhase(state)
	}
	for _, o := range list {
		o.Phase = cmp.Or(phases[o.GetId()], o.GetPhase())
	}
}

// labelled returns the objects that have all the labels.
func labelled(list []*apiv1.Object, labels []string) ([]*apiv1.Object, error) {
	wanted, err := command.ParseLabels(labels)
	if err != nil {
		return nil, err
	}
	for key, value := range wanted {
		path := api.Join("spec", "labels", key)
		list = slices.DeleteFunc(list, func(o *apiv1.Object) bool {
			have, ok := o.GetFields()[path]
			return !ok || have != api.Str(value)
		})
	}
	return list, nil
}

// getRequest parses the arguments: nothing, KIND, OBJ, or KIND NAME.
func getRequest(ctx context.Context, r *command.Resolver, args []string) (*apiv1.GetRequest, error) {
	req := &apiv1.GetRequest{Namespace: r.Namespace()}
	if len(args) == 0 || len(args) == 1 && args[0] == "all" { // "all" is a habit from other tools
		return req, nil
	}
	key, err := r.SomeObjects(ctx, args)
	if conflict := (*command.NamespaceConflict)(nil); errors.As(err, &conflict) { // here, -n has always won
		key, err = &apiv1.Key{Kind: conflict.Key.Kind, Namespace: conflict.Given, Name: conflict.Key.Name}, nil
	}
	if err != nil {
		return nil, err
	}
	if name, rev, asked := strings.Cut(key.GetName(), "@"); asked {
		return nil, fmt.Errorf("use --at for an earlier revision: peer get %s --at %s", client.KeyOf(&apiv1.Key{Kind: key.GetKind(), Namespace: key.GetNamespace(), Name: name}), rev)
	}
	req.Kind, req.Namespace, req.Name = key.GetKind(), key.GetNamespace(), key.GetName()
	return req, nil
}

// mistakenKind returns the error for a word that names no object and may be meant as a kind. Otherwise, it returns none.
func mistakenKind(ctx context.Context, r *command.Resolver, req *apiv1.GetRequest, word string, none error) error {
	all := r.Known(ctx)
	if _, _, instead := all.Counterpart(word); instead != "" {
		return errors.New(all.Unknown(word))
	}
	missing := api.Key{Kind: req.GetKind(), Namespace: req.GetNamespace(), Name: req.GetName()}
	if kind := nearestKind(all, word); kind != "" && !strings.Contains(word, "/") && r.DidYouMean(ctx, missing) == "" {
		return fmt.Errorf("%q is neither a workload nor a kind; did you mean `peer get %s`?", word, kind)
	}
	return none
}

// nearestKind returns the singular or plural of the kind that a word resembles, or "".
func nearestKind(all *api.Catalog, word string) string {
	var words []string
	for _, name := range all.Names() {
		words = append(words, strings.ToLower(name), all.Table(name).Plural)
	}
	return api.Nearest(word, words)
}

func printObjects(t *terminal.Terminal, got *apiv1.GetResponse, output string, one bool) error {
	if err := terminal.OneOf("-o", output, "", "wide", "name", "yaml", "json"); err != nil {
		return err
	}
	list := got.GetObjects()
	var err error
	shown := ""
	switch output {
	case "json":
		if one && len(list) == 1 {
			shown, err = text.ObjectJSON(list[0])
		} else {
			shown, err = text.ObjectsJSON(list)
		}
	case "yaml":
		if one && len(list) == 1 {
			shown = text.ObjectYAML(list[0])
		} else {
			shown = text.ObjectsYAML(list)
		}
	case "name":
		for _, o := range list {
			shown += client.KeyOf(o.GetKey()).String() + "\n"
		}
	default:
		if len(list) == 0 {
			t.Say("no matching objects")
		}
		shown = t.Style().Objects(list, output == "wide")
	}
	t.Print(shown)
	t.View(got.GetView())
	return err
}
