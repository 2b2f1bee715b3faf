package cli

import (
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
