package command

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
)

// Computer is the one that runs the commands. Only with Linux can it be a machine of a cluster.
type Computer interface {
	// AddCommands adds the commands that run a peer here, or stand-ins for them.
	AddCommands(c *Parts, root *cobra.Command)
	// Restorer adds the flags of a peer to `peer restore`, at least --name. It returns nil if no peer can run here.
	Restorer(c *Parts, cmd *cobra.Command) RestoreFunc
	// Examine checks the computer although no peer runs on it. It may return errors.ErrUnsupported.
	Examine(ctx context.Context) (*apiv1.DoctorResponse, error)
	// HasRunPeer reports whether a peer runs here, or has run here.
	HasRunPeer() bool
}

// RestoreFunc makes this computer the only member of the cluster in a decrypted backup. It returns the backup's time.
// Unless it is confirmed, it fails with the code Unconfirmed if an old machine answers.
type RestoreFunc func(backup io.Reader, confirmed bool) (made time.Time, err error)
