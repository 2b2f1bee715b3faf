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
)

// GetCommand returns `peer get`.
func GetCommand(c *command.Parts) *cobra.Command {
	var output, at string
	var labels []string
	var follow bool
	var authors api.Authors
	cmd := &cobra.Command{
		Use: "get [KIND|OBJ]", Short: "List and print objects",
		Example:           "  peer get pods -o wide\n  peer get web -o yaml\n  peer get web --at 3\n  peer get pods -w --not-by 'loop:*'",
		Args:              command.ObjectArgs(0, 2),
		ValidArgsFunction: c.Complete.GetArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			req, err := getRequest(cmd.Context(), c.Keys, args)
			if err != nil {
				return err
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
				got, err = getCounterpart(cmd.Context(), c.Keys, p, req, args[0], err)
			}
			if err != nil {
				key := &apiv1.Key{Kind: req.GetKind(), Namespace: req.GetNamespace(), Name: req.GetName()}
				return c.Keys.WithSuggestion(cmd.Context(), key, err)
			}
			if got.Objects, err = labelled(got.GetObjects(), labels); err != nil {
				return err
			}
			c.Keys.Knowing(cmd.Context(), got.GetObjects())
			if output == "" || output == "wide" {
				markAsleep(cmd.Context(), p, req, got.GetObjects())
			}
			return printObjects(c.Term, got, output, req.GetName() != "")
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

// getCounterpart lists the objects of the kind that another system's word means. It is called when no pod has that name.
func getCounterpart(
	ctx context.Context, r *command.Resolver, p *client.Client, req *apiv1.GetRequest, word string, none error,
) (*apiv1.GetResponse, error) {
	all := r.Known(ctx)
	k, ok, instead := all.Counterpart(word)
	switch {
	case ok:
		req.Kind, req.Name = k.Name, ""
		if !k.Namespaced {
			req.Namespace = ""
		}
		return p.Get(ctx, req)
	case instead != "":
		return nil, errors.New(all.Unknown(word))
	}
	missing := api.Key{Kind: req.GetKind(), Namespace: req.GetNamespace(), Name: req.GetName()}
	if kind := nearestKind(all, word); kind != "" && !strings.Contains(word, "/") && r.DidYouMean(ctx, missing) == "" {
		return nil, fmt.Errorf("%q is neither a workload nor a kind; did you mean `peer get %s`?", word, kind)
	}
	return nil, none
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
