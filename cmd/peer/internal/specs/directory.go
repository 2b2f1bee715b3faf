package specs

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/takeover"
	"starling.dev/starling/compose"
)

// FindFiles sets a command's -f and --env-file to the files of a directory's Compose project, if there is one.
func FindFiles(cmd *cobra.Command, dir string) error {
	flag := func(name string) pflag.SliceValue { return cmd.Flag(name).Value.(pflag.SliceValue) } // see sources.flags
	found, err := compose.Options{Environment: os.Environ(), EnvFiles: flag("env-file").GetSlice()}.In(dir)
	if err != nil {
		return err
	}
	return errors.Join(flag("filename").Replace(found.Files), flag("env-file").Replace(found.EnvFiles))
}

var errNoFile = errors.New("this directory has no Compose file; name the project with -n")

// ProjectHere returns the namespace of this directory's Compose project, unless -n names another.
func ProjectHere(ctx context.Context, c *command.Parts) (string, error) {
	if given := c.Keys.GivenNamespace(); given != "" {
		return given, nil
	}

	here, err := compose.Options{Environment: os.Environ(), Cluster: c.Conn.Peer(), Adoption: takeover.Recorded(c.Conn.Peer())}.In(".")
	if err != nil {
		return "", err
	}
	from := sources{compose: here}
	if len(from.compose.Files) == 0 {
		return "", errNoFile
	}
	showLoaderWarnings(c.Term.Errs)
	project, err := from.project(ctx)
	if err != nil {
		return "", fmt.Errorf("%w\nWith -n PROJECT, the command needs no file", err)
	}
	return project.Namespace, from.checkChosen(c.Keys, project.Namespace)
}

// checkChosen fails if the files name another project than the context does, and no flag decides.
func (s sources) checkChosen(keys *command.Resolver, project string) error {
	if chosen := keys.Namespace(); chosen != "" && chosen != project && s.compose.Name+keys.GivenNamespace() == "" {
		return fmt.Errorf("the files name the project %s, but your default namespace is %s; add -n %[1]s or -n %[2]s", project, chosen)
	}
	return nil
}
