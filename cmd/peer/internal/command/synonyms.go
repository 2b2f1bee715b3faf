package command

import (
	"cmp"
	"errors"
	"maps"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagSynonyms maps the flags of other tools to ours of the same meaning.
var flagSynonyms = map[string]string{
	"context":        "on",
	"dry-run":        "plan",
	"file":           "filename",
	"follow":         "watch",
	"project-name":   "project",
	"remove-orphans": "prune",
	"selector":       "label",
	"to-revision":    "to",
	"watch":          "follow",
}

// AcceptSynonyms lets a command accept other tools' names for its flags, unless it uses such a name itself.
func AcceptSynonyms(cmd *cobra.Command) {
	ours := maps.Clone(flagSynonyms)
	maps.DeleteFunc(ours, func(theirs, our string) bool { return cmd.Flag(theirs) != nil || cmd.Flag(our) == nil })

	cmd.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(cmp.Or(ours[name], name))
	})
}

// Tolerate adds a hidden flag of another tool, which asks for something that the command always does. The shorthand may be empty.
func Tolerate(cmd *cobra.Command, name, shorthand string) {
	flag := cmd.Flags().VarPF(always{}, name, shorthand, "has no effect")
	flag.NoOptDefVal, flag.Hidden = "true", true
}

// always is the value of a flag that can't be turned off.
type always struct{}

func (always) String() string { return "true" }

// Type returns the name of the value.
func (always) Type() string { return "bool" }

// Set refuses all values but true.
func (always) Set(s string) error {
	if s != "true" {
		return errors.New("the command always does that; leave the flag out")
	}
	return nil
}
