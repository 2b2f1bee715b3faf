package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/feature/volumes/restic"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

// Repository calls use with a volume's repository, once this machine's other work on it has ended.
func (s *Store) Repository(ctx context.Context, key api.Key, b host.Backup, use func(restic.Repository) error) error {
	n := s.name(key)
	if err := n.repository.take(ctx); err != nil {
		return err
	}
	defer n.repository.release()
	secret, err := s.Secret(ctx, b.Secret)
	if err != nil {
		return err
	}
	r := restic.Repository{Name: b.Repository, Secret: secret, SecretName: b.Secret.String(), Cache: filepath.Join(s.Dir, "restic-cache")}
	earlier := slices.Values([]string{})
	if s.Earlier != nil {
		earlier = s.Earlier(ctx, key, volume.FieldBackupSecret, restic.Password)
	}
	r, err = r.Unlock(ctx, b.Create, earlier)
	if err != nil {
		return err
	}
	return use(r)
}

// backedUp describes the last backup of a snapshot. All files of the next snapshot look new to restic, which would have to
// read them.
type backedUp struct {
	repository, dir string
	stamps          mirror.Stamps
}

// restoredTag begins the tag that backups get for each restore of their cluster.
const restoredTag = "restored-"

// ids returns the IDs that the live volume has had, oldest first.
func (k Known) ids() []string { return append(strings.Fields(k.Former), k.Live.ID) }

// tags returns the tags of the live volume's backups. They have its first ID, which outlasts an undone deletion.
// A cluster that was restored for practice has the volumes and the repositories of the original. With the same tags, its backups
// would displace those of the original.
func (k Known) tags() []string {
	tags := []string{k.ids()[0]}
	for restore := range strings.FieldsSeq(k.Restores) {
		tags = append(tags, restoredTag+restore)
	}

	return tags
}

// Owns reports whether a backup is one of the live volume, made by this cluster or by one that it was restored from.
func (k Known) Owns(b restic.Snapshot) bool {
	own := k.tags()
	isID := func(tag string) bool { return slices.Contains(k.ids(), tag) } // 0.4.0 tags with the newest
	foreign := func(tag string) bool { return strings.HasPrefix(tag, restoredTag) && !slices.Contains(own, tag) }

	return slices.ContainsFunc(b.Tags, isID) && !slices.ContainsFunc(b.Tags, foreign)
}

// inherited returns the last backup of a volume whose deletion was undone, or zero.
func (k Known) inherited(ctx context.Context, repo restic.Repository) (last restic.Snapshot, err error) {
	if k.Former == "" {
		return last, nil
	}
	all, err := repo.Snapshots(ctx)
	for _, b := range all {
		if k.Owns(b) {
			last = b
		}
	}
	return last, err
}

// sample is the percentage of a repository's data that is read back after each backup.
const sample = 2

// Backup implements host.Volumes. It never deletes the backups of an earlier volume of the same name, nor those of
// the cluster that this one was restored from.
func (s *Store) Backup(ctx context.Context, v host.Volume, b host.Backup) (saved host.Saved, err error) {
	known := s.Known(ctx, v.Key)
	if known.Live == nil {
		return saved, api.Errorf(api.NotFound, "%s is not in this machine's log", v.Key)
	}
	tags := strings.Join(known.tags(), ",")

	err = s.Repository(ctx, v.Key, b, func(repo restic.Repository) error {
		n := s.name(v.Key)
		r, err := n.read()
		d, failed := r.Held(v.Claim.Version(v.ID))
		if err = cmp.Or(err, failed); err != nil {
			return err
		}

		saved.OtherKeys, err = repo.Rekey(ctx, b.Revoked)
		if err != nil {
			saved.KeyFailure = err.Error()
		}
		if b.OpenOnly && b.Create {
			last, err := known.inherited(ctx, repo)
			saved.Snapshot, saved.Inherited = last.ID, last.Time.UTC()
			return cmp.Or(err, ctx.Err())
		}
		if b.OpenOnly {
			return ctx.Err()
		}

		save := func(ctx context.Context, dir string, files []mirror.File) (err error) {
			before, now := n.saved, backedUp{repo.Name, dir, mirror.StampsOf(files)}
			byTime := !v.Live && before.repository == now.repository && before.dir == now.dir && now.stamps.Evident(before.stamps)
			n.saved = backedUp{}
			if saved.Snapshot, err = repo.Backup(ctx, dir, v.Claim.Machine, tags, byTime); err == nil && !v.Live {
				n.saved = now
			}
			return err
		}
		if v.Live {
			err = withoutLinks(n.disk(d).data(), func() error { return save(ctx, n.disk(d).data(), nil) })
		} else {
			err = s.withDirectory(ctx, s.held(v, d), save)
		}
		if err == nil {
			err = repo.Check(ctx, sample)
		}
		if err != nil {
			return err
		}
		return known.prune(ctx, repo, tags, b.Keep)
	})
	return saved, err
}

// withDirectory is like [Store.withInstant], for a program that reads a directory.
func (s *Store) withDirectory(ctx context.Context, h held, use func(ctx context.Context, dir string, files []mirror.File) error) error {
	const purpose = "backup"
	defer s.thin(ctx, h.Key)
	return s.withInstant(ctx, h, purpose, func(ctx context.Context, from instant) error {
		if from.Dir != "" {
			return use(ctx, from.Dir, from.Files)
		}

		to := &mirror.Target{Dir: h.disk().snapshot(purpose)}
		err := os.MkdirAll(to.Dir, 0o700)
		if err == nil {
			err = to.Fill(ctx, from.Source)
		}
		if err != nil {
			return fmt.Errorf("make a snapshot: %w", err)
		}
		return use(ctx, to.Dir, from.Files)
	})
}

// withoutLinks calls f on a thread for which the links and devices in a directory lead nowhere. Otherwise a pod could
// replace a directory with a link at the right moment, and have restic save files of the machine.
func withoutLinks(dir string, f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread()            // so the thread ends with the goroutine
		if unix.Gettid() == os.Getpid() { // except this one
			defer runtime.UnlockOSThread()
			done <- withoutLinks(dir, f)
			return
		}
		err := unix.Unshare(unix.CLONE_NEWNS)
		if err == nil {
			err = unix.Mount("", "/", "", unix.MS_SLAVE|unix.MS_REC, "")
		}
		if err == nil {
			err = cmp.Or(unix.Mount(dir, dir, "", unix.MS_BIND, ""), unix.Mount("", dir, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_NOSYMFOLLOW|unix.MS_NODEV, ""))
		}
		if err = os.NewSyscallError("mount the data for restic", err); err == nil {
			err = f()
		}
		done <- err
	}()
	return <-done
}

// Restore sets the data of a backup aside for a volume, and returns its name.
func (s *Store) Restore(ctx context.Context, v host.Volume, repo restic.Repository, snapshot restic.Snapshot) (string, error) {
	return s.restore(ctx, v, repo, snapshot, func(d *record.Data) { d.Role, d.Time = record.Aside, snapshot.Time })
}

// restore is like Restore. mark gives the complete data its role.
func (s *Store) restore(
	ctx context.Context, v host.Volume, repo restic.Repository, snapshot restic.Snapshot, mark func(*record.Data),
) (string, error) {
	n := s.name(v.Key)
	if err := n.receiving.take(ctx); err != nil {
		return "", err
	}
	defer n.receiving.release()
	var d *record.Data
	if err := n.update(v.Size, func(r *record.Record) error { d = r.Add("", record.Partial); return nil }); err != nil {
		return "", err
	}
	k := n.disk(d)
	err := cmp.Or(k.limit(v.Size, true), os.Remove(k.data()), repo.Restore(ctx, snapshot.ID, k.root()))
	if err == nil {
		err = mirror.Sync(k.data())
	}
	if v.Size > 0 && errors.Is(err, restic.ErrNoSpace) {
		err = api.Errorf(api.VolumeFull, "%w", err)
	}
	if err != nil {
		return "", errors.Join(err, n.discard(d.Name, func(*record.Data) bool { return true }))
	}
	return d.Name, n.update(0, func(r *record.Record) error {
		mark(r.Named(d.Name))
		return nil
	})
}
