package host

import (
	"context"
	"time"
)

// Shares mounts directories of file servers for pods. Its methods are idempotent, and return in time even if a server is down.
type Shares interface {
	// Mount mounts a share unless it is mounted.
	Mount(ctx context.Context, podID string, s Share) error
	// Dir returns the directory of a share. It fails unless that is mounted.
	Dir(podID, id string) (string, error)
	// Prune unmounts all other shares of the pod.
	Prune(podID string, keep []string) error
	// Unblock lets the pod's containers end although a server is down. After a delay, and until stop is called, it makes their calls
	// to such servers fail, except on the spared shares. The writes that they have not synced are lost then.
	Unblock(podID string, spared []string, delay time.Duration) (stop func())
}

// The protocols of shares.
const (
	NFS = "nfs"
	SMB = "smb"
)

// Share is a directory of a file server.
type Share struct {
	// ID is a name for a directory. It changes with any other field.
	ID       string
	Protocol string
	// Server is a name or an address. Port is empty for the protocol's own.
	Server, Port string
	// Path is absolute. For SMB, it begins with the name of the share.
	Path string
	// Options are those of mount(8).
	Options []string
	// User and Password are for SMB; optional.
	User, Password string
}
