package specs

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/compose"
)

// sources holds the flags that name files, and say how to read Compose files.
type sources struct {
	files   []string
	compose compose.Options
	prune   bool
}

func (s *sources) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVarP(&s.files, "filename", "f", nil, "a file of specs, a Compose file, a directory, or - for the standard input; may be repeated")
	s.composeFlags(cmd)
	if cmd.Name() != "delete" {
		f.BoolVar(&s.prune, "prune", false, "Compose: delete what has left the files, except volumes and secrets")
	}
}

// composeFlags adds the flags that say how to read Compose files.
func (s *sources) composeFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.compose.Name, "project", "", "Compose: the project's name, which is its namespace")
	f.StringSliceVar(&s.compose.Profiles, "profile", nil, "Compose: also include services with these profiles")
	f.StringSliceVar(&s.compose.Without, "without", nil, "Compose: leave out these services")
	f.StringArrayVar(&s.compose.EnvFiles, "env-file", nil, "Compose: read variables from this file instead of .env")
}

// project reads the Compose files. It returns nil if there are none.
func (s sources) project(ctx context.Context) (*compose.Project, error) {
	o := s.compose
	if len(o.Files) == 0 {
		return nil, s.refuseComposeFlags()
	}
	o.Environment = os.Environ()
	return terminal.Interruptible(ctx, func() (*compose.Project, error) { return compose.Read(ctx, o) })
}

// refuseComposeFlags is for a command without a Compose file. It fails if a flag needs one.
func (s sources) refuseComposeFlags() error {
	if o := s.compose; s.prune || len(o.Name)+len(o.Profiles)+len(o.Without)+len(o.EnvFiles) > 0 {
		return errors.New("--prune, --project, --profile, --without and --env-file need a Compose file")
	}
	return nil
}

// showLoaderWarnings prints the warnings of Compose's loader, which it writes to a global logger.
func showLoaderWarnings(to io.Writer) {
	logrus.SetOutput(to)
	logrus.SetFormatter(loaderWarning{})
}

type loaderWarning struct{}

// Format leaves out the warning about a variable that is not set, since its name may be the rest of a password. The
// project has a note for it. The loader's warnings differ only in their text.
func (loaderWarning) Format(e *logrus.Entry) ([]byte, error) {
	if strings.Contains(e.Message, "variable is not set") {
		return nil, nil
	}
	return []byte("warning: " + text.Visible(e.Message) + "\n"), nil
}
