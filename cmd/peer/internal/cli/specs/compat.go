package specs

import (
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds"
)

// ImportCommand prints the specs that Compose files mean. It stays for the scripts of the first release; today,
// apply and plan read Compose files themselves.
func ImportCommand(c *command.Parts) *cobra.Command {
	var from sources
	cmd := &cobra.Command{
		Use: "import FILE…", Short: "Print the specs that Compose files mean", Hidden: true,
		Long: "Read Compose files (later ones override earlier ones) and print them as specs, including their passwords. Nothing is\n" +
			"applied. Settings without a counterpart are listed on the standard error output. `peer apply -f FILE` needs no import.",
		Example: "  peer import compose.yaml > shop.yaml\n  peer import compose.yaml | peer apply -f -",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			from.compose.Files = args
			showLoaderWarnings(c.Term.Errs)
			project, err := from.project(cmd.Context())
			if err != nil {
				return err
			}

			var documents []string
			for _, key := range project.Keys() {
				documents = append(documents, string(kinds.Catalog().Render(key, project.Objects[key])))
			}
			c.Term.Print(strings.Join(documents, "---\n"))
			remarks(c.Term, project)
			return nil
		},
	}
	cmd.Flags().StringVarP(&from.compose.Name, "namespace", "n", api.DefaultNamespace, "the namespace of the objects")
	cmd.Flags().StringSliceVar(&from.compose.Profiles, "profile", nil, "also include services with these profiles")
	return cmd
}

// isAbout reports whether the problems of an error are those of an object.
func isAbout(said *api.Error, key api.Key) bool {
	if said.Object.Name == "" { // a peer of release 0.1.0 names the object only in its message
		return strings.HasPrefix(said.Message, key.String()+" ")
	}
	return said.Object == key
}
