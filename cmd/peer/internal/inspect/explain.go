package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle/finding"
)

// ExplainCommand returns `peer explain`.
func ExplainCommand(c *command.Parts) *cobra.Command {
	var schema bool
	cmd := &cobra.Command{
		Use: "explain FIELD|CODE | --schema", Short: "Explain a kind, a field, or the code of an error or a finding",
		Long: `Explain a kind, a field, or the code of an error or a finding.

--schema prints a JSON Schema of all kinds, with the cluster's custom kinds if a peer answers. An editor with the YAML
language server then completes, describes and checks the fields of a file that begins with this line:

  # yaml-language-server: $schema=starling.schema.json`,
		Example: "  peer explain deployment\n  peer explain pod.spec.containers.*.image\n  peer explain NoMachineFits\n" +
			"  peer explain --schema > starling.schema.json",
		Args: func(_ *cobra.Command, args []string) error {
			if schema && len(args) > 0 {
				return errors.New("--schema describes all kinds; leave out " + args[0])
			}
			if !schema && len(args) != 1 {
				return errors.New("name a kind or a field, as in peer explain pod.spec")
			}
			return nil
		},
		ValidArgsFunction: c.Complete.Kinds,
		RunE: func(cmd *cobra.Command, args []string) error {
			if schema {
				return printSchema(cmd.Context(), c)
			}
			if code, ok := api.CodeByName(args[0]); ok {
				c.Term.Print(fmt.Sprintf("%s\n\n%s\n%s\n", code.Name, code.Doc, code.Do))
				return nil
			}
			if doc, ok := findingByCode(args[0]); ok {
				c.Term.Print(fmt.Sprintf("%s\n\n%s\n", doc.Code, doc.Means))
				return nil
			}
			first, _, _ := strings.Cut(args[0], ".")
			known := kinds.Catalog()
			if _, builtin := known.KindByName(first); !builtin || strings.HasSuffix(args[0], "."+command.TargetField) {
				if all, err := c.Keys.Catalog(cmd.Context()); err == nil {
					known = all
				}
			}
			if err := misspeltCode(known, args[0]); err != nil {
				return err
			}
			text, err := known.Explain(args[0])
			c.Term.Print(text)
			who := whoUses(cmd.Context(), c, known, args[0])
			if text == "" && who.GetLoop() != "" { // fields of custom loops are in no table
				c.Term.Print(args[0] + "\n\n")
				err = nil
			}
			c.Term.Print(usedBy(who))
			return err
		},
	}
	cmd.Flags().BoolVar(&schema, "schema", false, "print a JSON Schema of all kinds, for editors and validators")
	return cmd
}

func printSchema(ctx context.Context, c *command.Parts) error {
	catalog, err := c.Keys.Catalog(ctx)
	if err != nil {
		c.Term.Say("note: the schema has only the built-in kinds: %v", err)
		catalog = kinds.Catalog()
	}

	schema, err := catalog.JSONSchema()
	if err != nil {
		return err
	}
	c.Term.Print(string(schema) + "\n")
	return nil
}

// findingByCode returns the documentation of a finding's code, in any case.
func findingByCode(code string) (finding.Doc, bool) {
	docs := finding.General()
	for _, k := range kinds.All() {
		docs = append(docs, k.Explainer.Codes...)
	}
	if i := slices.IndexFunc(docs, func(d finding.Doc) bool { return strings.EqualFold(d.Code, code) }); i >= 0 {
		return docs[i], true
	}
	return finding.Doc{}, false
}

// misspeltCode returns an error for a word that is nearer to an error code than to a kind.
func misspeltCode(known *api.Catalog, word string) error {
	_, isKind := known.KindByName(word)
	_, isCounterpart, instead := known.Counterpart(word)
	if isKind || isCounterpart || instead != "" || strings.Contains(word, ".") {
		return nil
	}

	words := slices.Clone(known.Names())
	for _, code := range api.Codes() {
		words = append(words, code.Name)
	}
	if code, ok := api.CodeByName(api.Nearest(word, words)); ok {
		return api.Errorf(api.NotFound, "unknown error code %q; did you mean %s?", word, code.Name)
	}
	return nil
}

// explainTimeout bounds the wait for the peer. The meaning of a field is known without it.
const explainTimeout = 2 * time.Second

// whoUses asks the peer which steps read and write a field. It returns nil if the peer doesn't answer.
func whoUses(ctx context.Context, c *command.Parts, kinds *api.Catalog, field string) *apiv1.ExplainResponse {
	first, path, _ := strings.Cut(field, ".")
	kind, ok := kinds.KindByName(first)
	if !ok || path == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, explainTimeout)
	defer cancel()
	got, err := c.Conn.Peer().Explain(ctx, &apiv1.ExplainRequest{Kind: kind.Name, Path: path})
	if err != nil {
		return nil
	}
	return got
}

func usedBy(who *apiv1.ExplainResponse) (text string) {
	if who.GetLoop() != "" {
		text = fmt.Sprintf("written by step %s of loop %s, which may write %d log entries for one object in a burst\n", who.GetStep(), who.GetLoop(), who.GetEntries())
	}
	if len(who.GetReaders()) > 0 {
		text += "read by " + strings.Join(who.GetReaders(), ", ") + "\n"
	}
	return text
}
