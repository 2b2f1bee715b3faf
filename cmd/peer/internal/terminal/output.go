package terminal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
)

// OutputFlag adds the flag -o to commands that can print their whole answer for programs.
func OutputFlag(cmd *cobra.Command, output *string) {
	cmd.Flags().StringVarP(output, "output", "o", "", "json or yaml")
}

// TableFlag is like [OutputFlag], for a command that prints tables. With -o wide, output stays empty, and tables are not fitted
// to the terminal. It sets the command's PreRunE.
func (t *Terminal) TableFlag(cmd *cobra.Command, output *string) {
	cmd.Flags().StringVarP(output, "output", "o", "", "json, yaml or wide")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if *output == "wide" {
			*output, t.wide = "", true
		}
		return OneOf("-o", *output, "", "wide", "json", "yaml")
	}
}

// KnownOutput fails if -o is invalid. Commands call it before they change anything.
func KnownOutput(output string) error { return OneOf("-o", output, "", "json", "yaml") }

// Answer is an answer of a peer, with its view of the cluster.
type Answer interface {
	proto.Message
	GetView() *apiv1.View
}

// Show prints an answer as text for people, or as JSON or YAML if -o says so.
func (t *Terminal) Show(got Answer, output, text string) error {
	if t.Timeless {
		got = withoutTimes(got)
	}
	if output != "" {
		return t.PrintMessage(got, output)
	}
	t.Print(text)
	t.View(got.GetView())
	return nil
}

// PrintMessage prints a whole answer as JSON or YAML.
func (t *Terminal) PrintMessage(m proto.Message, output string) error {
	if err := OneOf("-o", output, "json", "yaml"); err != nil {
		return err
	}
	encode := text.MessageJSON
	if output == "yaml" {
		encode = text.MessageYAML
	}
	shown, err := encode(m)
	t.Print(shown)
	return err
}

// Applied prints the result of a change.
func (t *Terminal) Applied(a *apiv1.ApplyResponse) {
	t.Print(t.Style().Applied(a))
	for _, o := range a.GetOutcomes() {
		if o.GetRestored() != "" {
			t.Say("%s: restored revision %s", client.KeyOf(o.GetKey()), strings.TrimSuffix(o.GetRestored()+"; "+o.GetChanges(), "; "))
		}
	}
	t.Note(t.Style().Safety(a))
	t.Warn(a.GetWarnings())
	t.View(a.GetView())
}

// Warn prints warnings.
func (t *Terminal) Warn(warnings []string) {
	for _, w := range warnings {
		t.Say("warning: %s", w)
	}
}

// withoutTimes returns a copy of an answer without the times that advance although nothing changes.
func withoutTimes(got Answer) Answer {
	got = proto.CloneOf(got)
	if view := got.GetView(); view != nil {
		view.TimeMs = 0
	}
	if status, ok := got.(*apiv1.StatusResponse); ok {
		for _, cause := range status.GetProblems() {
			for _, p := range append([]*apiv1.Problem{cause}, cause.GetEffects()...) {
				if f := p.GetFinding(); f != nil {
					f.ObservedMs = 0
				}
			}
		}
		for _, o := range status.GetObjects() {
			for _, f := range o.GetFindings() {
				f.ObservedMs = 0
			}
		}
	}
	return got
}

// OneOf fails unless word is one of words. An empty string in words allows the flag to be left out.
func OneOf(flag, word string, words ...string) error {
	if slices.Contains(words, word) {
		return nil
	}
	words = slices.DeleteFunc(slices.Clone(words), func(w string) bool { return w == "" })
	last := len(words) - 1
	if last == 0 {
		return fmt.Errorf("%s %q: the only value is %s", flag, word, words[0])
	}
	return fmt.Errorf("%s %q: the values are %s and %s", flag, word, strings.Join(words[:last], ", "), words[last])
}
