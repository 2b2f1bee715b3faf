package command

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
)

// Register registers completions for the values of these flags, for all commands that have them.
func (c *Completer) Register(cmd *cobra.Command) {
	for flag, complete := range map[string]cobra.CompletionFunc{
		"namespace": c.namespace,
		"container": c.container,
		"to":        c.rev,
		"at":        c.rev,
		"output":    completeUsage("output"),
		"sort":      completeWords("cpu", "memory"),
		"mode":      completeWords("fail", "replace", "irreversible"),
		"restart":   completeWords("always", "on-failure", "never"),
		"network":   completeWords("routed", "lan", "cloud"),
	} {
		if cmd.Flags().Lookup(flag) != nil || cmd.PersistentFlags().Lookup(flag) != nil {
			_ = cmd.RegisterFlagCompletionFunc(flag, complete) // fails if the flag already has a completion
		}
	}
	if cmd.Name() == "wait" {
		_ = cmd.RegisterFlagCompletionFunc("for", c.condition)
	}
	for _, sub := range cmd.Commands() {
		c.Register(sub)
	}
}

func completeWords(words ...string) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		return startingWith(begun, words), cobra.ShellCompDirectiveNoFileComp
	}
}

// completeUsage completes the words that the flag's usage lists, as in "json, yaml or wide".
func completeUsage(flag string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		usage := strings.ReplaceAll(cmd.Flag(flag).Usage, " or ", ", ")
		return startingWith(begun, strings.Split(strings.TrimSuffix(usage, ": one object per line"), ", ")), cobra.ShellCompDirectiveNoFileComp
	}
}

func (c *Completer) namespace(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	var words []string
	for _, key := range c.objectNames(cmd, "") {
		if key.GetNamespace() != "" {
			words = append(words, key.GetNamespace())
		}
	}
	slices.Sort(words)
	return startingWith(begun, slices.Compact(words)), cobra.ShellCompDirectiveNoFileComp
}

// named returns the object that a command's arguments name, or nil.
func (c *Completer) named(cmd *cobra.Command, args []string) *apiv1.Object {
	ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
	defer cancel()
	if len(args) == 0 {
		return nil
	}
	key, err := c.keys.OneObject(ctx, args)
	if err != nil {
		return nil
	}
	o, err := c.conn.GetOne(ctx, key)
	if err != nil {
		return nil
	}
	return o
}

func (c *Completer) container(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	return startingWith(begun, api.Fields(c.named(cmd, args).GetFields()).Keys("spec.containers")), cobra.ShellCompDirectiveNoFileComp
}

// rev completes the revisions of an object, latest first.
func (c *Completer) rev(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	var words []string
	if o := c.named(cmd, args); o != nil {
		ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
		defer cancel()
		got, err := c.conn.Peer().History(ctx, &apiv1.HistoryRequest{Key: o.GetKey()})
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		for _, e := range got.GetEntries() {
			if e.GetRev() != "" && client.KeyOf(e.GetKey()) == client.KeyOf(o.GetKey()) {
				words = append(words, e.GetRev())
			}
		}
	}
	return startingWith(begun, words), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
}

// condition completes the conditions of `peer wait --for`.
func (c *Completer) condition(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	kind := "Pod"
	if len(args) > 0 {
		if key, err := c.keys.OneObject(cmd.Context(), args[:1]); err == nil {
			kind = key.GetKind()
		}
	}
	words := append(c.targetsOf(cmd.Context(), kind), "converged")
	if kinds.Catalog().Table(kind).HasContainers {
		words = append(words, "completed")
	}
	return startingWith(begun, words), cobra.ShellCompDirectiveNoFileComp
}
