package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
)

// outputFlag adds the flag -o to commands that can print their whole answer for programs.
func outputFlag(cmd *cobra.Command, output *string) {
	cmd.Flags().StringVarP(output, "output", "o", "", "json or yaml")
}

// knownOutput fails if -o is invalid. Commands call it before they change anything.
func knownOutput(output string) error { return oneOf("-o", output, "", "json", "yaml") }

// answer is an answer of a peer, with its view of the cluster.
type answer interface {
	proto.Message
	GetView() *apiv1.View
}

// show prints an answer as text for people, or as JSON or YAML if -o says so.
func (t *terminal) show(got answer, output, text string) error {
	if t.timeless {
		got = withoutTimes(got)
	}
	if output != "" {
		return t.printMessage(got, output)
	}
	t.print(text)
	t.view(got.GetView())
	return nil
}

// printMessage prints a whole answer as JSON or YAML.
func (t *terminal) printMessage(m proto.Message, output string) error {
	if err := oneOf("-o", output, "json", "yaml"); err != nil {
		return err
	}
	encode := text.MessageJSON
	if output == "yaml" {
		encode = text.MessageYAML
	}
	shown, err := encode(m)
	t.print(shown)
	return err
}

func (t *terminal) applied(a *apiv1.ApplyResponse) {
	t.print(t.style().Applied(a))
	t.note(t.style().Safety(a))
	t.warn(a.GetWarnings())
	t.view(a.GetView())
}

func (t *terminal) warn(warnings []string) {
	for _, w := range warnings {
		t.say("warning: %s", w)
	}
}

// withoutTimes returns a copy of an answer without the times that advance although nothing changes.
func withoutTimes(got answer) answer {
	got = proto.CloneOf(got)
	if view := got.GetView(); view != nil {
		view.TimeMs = 0
	}
	if status, ok := got.(*apiv1.StatusResponse); ok {
		for _, o := range status.GetObjects() {
			for _, f := range o.GetFindings() {
				f.ObservedMs = 0
			}
		}
	}
	return got
}

// oneOf fails unless word is one of words. An empty string in words allows the flag to be left out.
func oneOf(flag, word string, words ...string) error {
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
