package command

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
)

// Completer answers the shell's requests to complete arguments and flags.
type Completer struct {
	conn *Connection
	keys *Resolver
}

// completeTimeout bounds how long the Tab key blocks the shell.
const completeTimeout = 500 * time.Millisecond

// objectNames returns the keys of a kind's objects, or of all objects if kind is "". It returns nil on errors,
// because a shell can't show them.
func (c *Completer) objectNames(cmd *cobra.Command, kind string) []*apiv1.Key {
	ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
	defer cancel()
	got, err := c.conn.Peer().Get(ctx, &apiv1.GetRequest{Kind: kind})
	if err != nil {
		return nil
	}
	var keys []*apiv1.Key
	for _, o := range got.GetObjects() {
		keys = append(keys, o.GetKey())
	}
	return keys
}

// Objects completes any number of objects. It offers KIND/NAME, and bare names for pods and deployments in
// the chosen namespace once a first letter is typed.
func (c *Completer) Objects(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	var words []string
	namespace := c.keys.NamespaceOfNames()
	for _, k := range c.objectNames(cmd, "") {
		name := client.KeyOf(k).String()
		if namespace != api.DefaultNamespace {
			name = FullName(client.KeyOf(k))
		}
		words = append(words, name)
		table := kinds.Catalog().Table(k.GetKind())
		if table.IsWorkload() && k.GetNamespace() == namespace && begun != "" {
			words = append(words, k.GetName())
		}
	}
	return startingWith(begun, words), cobra.ShellCompDirectiveNoFileComp
}

// Object completes one object, written as OBJ or KIND NAME.
func (c *Completer) Object(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	switch len(args) {
	case 0:
		return c.Objects(cmd, args, begun)
	case 1:
		return c.names(cmd, args[0], begun)
	}
	return nil, cobra.ShellCompDirectiveNoFileComp
}

// GetArgs completes a kind or an object.
func (c *Completer) GetArgs(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	words, directive := c.Object(cmd, args, begun)
	if len(args) == 0 {
		kinds, _ := c.Kinds(cmd, args, begun)
		words = append(kinds, words...)
	}
	return words, directive
}

// Kinds completes a kind.
func (c *Completer) Kinds(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
	defer cancel()
	var words []string
	for _, k := range c.keys.Known(ctx).Kinds() {
		words = append(words, k.Plural)
	}
	return startingWith(begun, words), cobra.ShellCompDirectiveNoFileComp
}

// SwitchArgs completes an object, then one of the targets of its kind.
func (c *Completer) SwitchArgs(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	if len(args) != 1 {
		return c.Object(cmd, args, begun)
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
	defer cancel()
	key, err := c.keys.ParseKey(ctx, args[0])
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return startingWith(begun, c.targetsOf(ctx, key.Kind)), cobra.ShellCompDirectiveNoFileComp
}

// Machine completes a machine's name.
func (c *Completer) Machine(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return c.names(cmd, "Machine", begun)
}

// names completes the names of a kind's objects. Names outside of the chosen namespace include their namespace.
func (c *Completer) names(cmd *cobra.Command, kind, begun string) ([]string, cobra.ShellCompDirective) {
	var words []string
	if k, ok := c.keys.Kind(cmd.Context(), kind); ok {
		namespace := c.keys.NamespaceOfNames()
		for _, key := range c.objectNames(cmd, k.Name) {
			name := key.GetName()
			if k.Namespaced && key.GetNamespace() != namespace {
				name = key.GetNamespace() + "/" + name
			}
			words = append(words, name)
		}
	}
	return startingWith(begun, words), cobra.ShellCompDirectiveNoFileComp
}

func startingWith(begun string, words []string) []string {
	return slices.DeleteFunc(slices.Clone(words), func(w string) bool { return !strings.HasPrefix(w, begun) })
}

// TargetField is the target that an object should reach.
const TargetField = "lifecycle.target"

// targetDeleted is a target of every kind.
const targetDeleted = "deleted"

// targetsOf returns the targets of a kind that people can switch to.
func (c *Completer) targetsOf(ctx context.Context, kind string) []string {
	f, _ := c.keys.Known(ctx).FieldOf(kind, TargetField)
	return append(f.Enum[:len(f.Enum):len(f.Enum)], targetDeleted)
}

// RollArgs completes a deployment, then a percentage or action.
func (c *Completer) RollArgs(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	if len(args) != 1 {
		return c.names(cmd, "Deployment", begun)
	}
	return startingWith(begun, []string{"0%", "10%", "50%", "100%", "abort", "pause"}), cobra.ShellCompDirectiveNoFileComp
}

// MaintenanceArgs completes the arguments of `peer maintenance`.
func (c *Completer) MaintenanceArgs(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	if len(args) != 1 {
		return c.names(cmd, "Site", begun)
	}
	return startingWith(begun, []string{"off", "on"}), cobra.ShellCompDirectiveNoFileComp
}
