package imagestore

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/containerd/v2/core/leases"
	"github.com/containerd/errdefs"
	"github.com/opencontainers/go-digest"
	"golang.org/x/sys/unix"
)

const (
	// labelTransfer marks a lease that keeps the parts of an unfinished download. Its value is the name of the image.
	labelTransfer = "starling.dev/transfer"
	// transferHold is the life of such a lease. Each day has its own, so the parts outlast the last attempt by a day or more.
	transferHold = 48 * time.Hour
	// A failed download is not kept if the disk has less than crowdedPart of its space and less than crowdedBytes free.
	crowdedPart  = 0.1
	crowdedBytes = 2 << 30
)

// leaseTransfer returns a context in which the parts of an image stay, also after a failure or a restart of the peer.
func (s *Store) leaseTransfer(ctx context.Context, ref imageRef) (context.Context, error) {
	id := fmt.Sprintf("pull-%.24s-%s", digest.FromString(ref.name).Encoded(), time.Now().UTC().Format("20060102"))
	label := leases.WithLabel(labelTransfer, ref.name)

	_, err := s.client.LeasesService().Create(ctx, leases.WithID(id), label, leases.WithExpiration(transferHold))
	if err != nil && !errdefs.IsAlreadyExists(err) {
		return nil, err
	}

	return leases.WithLease(ctx, id), nil
}

// releaseTransfer lets containerd delete the parts of an image that no name keeps. If that fails, their leases expire.
func (s *Store) releaseTransfer(ctx context.Context, ref imageRef) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stalled)
	defer cancel()

	held, _ := s.client.LeasesService().List(ctx, fmt.Sprintf("labels.%q==%q", labelTransfer, ref.name))
	for _, lease := range held {
		_ = s.client.LeasesService().Delete(ctx, lease)
	}
}

// releaseIdleTransfers deletes the parts of all unfinished downloads that are not running.
func (s *Store) releaseIdleTransfers(ctx context.Context) error {
	held, err := s.client.LeasesService().List(ctx, fmt.Sprintf("labels.%q", labelTransfer))
	if err != nil {
		return err
	}

	running := map[string]bool{}
	for given := range s.transfers.Range {
		ref, _ := parseRef(given.(string)) // it was parsed before
		running[ref.name] = true
	}

	for _, lease := range held {
		if running[lease.Labels[labelTransfer]] {
			continue
		}

		err := s.client.LeasesService().Delete(ctx, lease, leases.SynchronousDelete)
		if err != nil && !errdefs.IsNotFound(err) {
			return err
		}
	}

	return nil
}

// crowded reports whether the disk for images is nearly full.
func (s *Store) crowded(ctx context.Context) bool {
	root, err := s.Root(context.WithoutCancel(ctx))
	if err != nil {
		return false
	}

	var disk unix.Statfs_t
	if err := unix.Statfs(root, &disk); err != nil {
		return false
	}

	return float64(disk.Bavail) < min(crowdedPart*float64(disk.Blocks), crowdedBytes/float64(disk.Bsize))
}
