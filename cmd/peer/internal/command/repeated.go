package command

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Overridden returns the flags that take one value, and that the words give different ones. It sets no flag.
func Overridden(cmd *cobra.Command, words []string) (names []string) {
	if cmd.DisableFlagParsing {
		return nil
	}

	cmd.InitDefaultHelpFlag()                            // also adds the flags of the parents
	flags := pflag.NewFlagSet("", pflag.ContinueOnError) // the command's own set would remember where -- was
	flags.SetNormalizeFunc(cmd.Flags().GetNormalizeFunc())
	flags.SetOutput(io.Discard)
	flags.AddFlagSet(cmd.Flags())

	values := map[string]string{}
	_ = flags.ParseAll(words, func(f *pflag.Flag, value string) error { // running the command reports the error
		isList := strings.HasSuffix(f.Value.Type(), "Slice") || strings.HasSuffix(f.Value.Type(), "Array")
		if before, seen := values[f.Name]; seen && before != value && !isList && !slices.Contains(names, f.Name) {
			names = append(names, f.Name)
		}
		values[f.Name] = value
		return nil
	})
	return names
}
