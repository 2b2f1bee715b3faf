package cli

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
)

// computer is the one that runs the commands. Only with Linux can it be a machine of a cluster.
type computer interface {
	// addCommands adds the commands that run a peer here, or stand-ins for them.
	addCommands(c *cli, root *cobra.Command)
	// restorer adds the flags of a peer to `peer restore`, at least --name. It returns nil if no peer can run here.
	restorer(c *cli, cmd *cobra.Command) restoreFunc
	// examine checks the computer although no peer runs on it. It may return errors.ErrUnsupported.
	examine(ctx context.Context) (*apiv1.DoctorResponse, error)
	// hasRunPeer reports whether a peer runs here, or has run here.
	hasRunPeer() bool
}

// restoreFunc makes this computer the only member of the cluster in a decrypted backup. It returns the backup's time.
type restoreFunc func(backup io.Reader) (made time.Time, err error)
