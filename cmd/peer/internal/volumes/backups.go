package volumes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/past"
	"starling.dev/starling/kinds/volume"
)

// Backup makes a backup now.
func (v Volume) Backup(ctx context.Context) error {
	s, err := v.withBackups(ctx)
	if err != nil {
		return err
	}

	request := s.Fields.Int(volume.FieldBackup) + 1
	if err := v.write(ctx, "back up", v.patch(volume.FieldBackup, api.Int(request))); err != nil {
		return err
	}
	s, err = v.await(ctx, "backup", func(s state) bool { return s.Status.Int("status.backup.request") >= request })
	if err == nil {
		snapshot, repository := s.Status.String("status.backup.snapshot"), s.Status.String("status.backup.repository")
		v.Print(fmt.Sprintf("%s saved as %s in %s\n", s.Key, snapshot, repository))
	}
	return err
}

// withBackups returns the state of the volume. It fails unless that has a repository.
func (v Volume) withBackups(ctx context.Context) (state, error) {
	s, err := v.state(ctx)
	if err == nil && !s.Fields.Has("spec.backup.to") {
		err = fmt.Errorf("the spec of %s does not say where backups go; see `peer explain volume.spec.backup`", s.Key)
	}
	return s, err
}

func (v Volume) allBackups(ctx context.Context, verify bool) ([]*apiv1.VolumeBackup, error) {
	_, machine, err := v.worker(ctx)
	if err != nil {
		return nil, err
	}
	got, err := v.Peer.Backups(ctx, &apiv1.BackupsRequest{Key: v.Key, Machine: machine, Verify: verify})
	return got.GetBackups(), err
}

// backups is like allBackups, and fails if there is none.
func (v Volume) backups(ctx context.Context, verify bool) ([]*apiv1.VolumeBackup, error) {
	list, err := v.allBackups(ctx, verify)
	if err == nil && len(list) == 0 {
		err = api.Errorf(api.NotFound, "%s has no backup yet; `peer volume backup` makes one", client.KeyOf(v.Key))
	}
	return list, err
}

func timeOf(b *apiv1.VolumeBackup) time.Time {
	return time.UnixMilli(b.GetTimeMs()).Truncate(time.Second)
}

// ListBackups prints the backups.
func (v Volume) ListBackups(ctx context.Context) error {
	list, err := v.backups(ctx, false)
	rows := [][]string{{"BACKUP", "TIME", ""}}
	for _, b := range list {
		note := ""
		if b.GetEarlier() {
			note = "of an earlier volume of this name, or of another cluster"
		}
		rows = append(rows, []string{b.GetId(), timeOf(b).Format(time.RFC3339), note})
	}
	if err == nil {
		v.Print(v.Style.Table(rows))
	}
	return err
}

// Verify reads all backups and checks them.
func (v Volume) Verify(ctx context.Context) error {
	list, err := v.backups(ctx, true)
	if err == nil {
		v.Print(fmt.Sprintf("the backups of %s are intact (%d)\n", client.KeyOf(v.Key), len(list)))
	}
	return err
}

// ambiguous fails if a volume that began empty has backups of its own, after those of an earlier volume. In a new
// cluster, the last one is rarely what a person wants. It also fails if another cluster has added the last backup.
func ambiguous(s state, list []*apiv1.VolumeBackup) error {
	last := list[len(list)-1]
	for _, b := range slices.Backward(list) {
		if last.GetEarlier() && !b.GetEarlier() {
			return fmt.Errorf("another cluster made the last backup of %s; use --at %s for this cluster's from %s, or --at %s for the other's",
				s.Key, b.GetId(), timeOf(b).Format(time.RFC3339), last.GetId())
		}
		if b.GetEarlier() && !last.GetEarlier() && s.Claim.Term <= 1 {
			return fmt.Errorf("%s was re-created and has new backups; use --at %s for the old volume's data from %s, or --at %s for the new volume's",
				s.Key, b.GetId(), timeOf(b).Format(time.RFC3339), last.GetId())
		}
	}
	return nil
}

// fetch sets the data of a backup aside for a volume, and returns the request to continue from it.
func (v Volume) fetch(ctx context.Context, b past.State, into Volume) (volume.Request, error) {
	s, machine, err := into.worker(ctx)
	if err != nil {
		return volume.Request{}, err
	}
	v.Say("fetching backup %s of %s on %s", b.Name, b.Time.Format(time.RFC3339), machine)
	got, err := v.Peer.Backups(ctx, &apiv1.BackupsRequest{Key: v.Key, Machine: machine, Fetch: b.Name, Into: into.Key})
	if s.Size > 0 && client.Is(err, api.VolumeFull) {
		const format = "backup %s does not fit into %s; increase the size of %s, and restore again"
		err = fmt.Errorf(format, b.Name, api.FormatBytes(s.Size), client.KeyOf(v.Key))
	} else if err == nil && got.GetData() == "" {
		err = fmt.Errorf("%s does not find the backup %s", machine, b.Name)
	}
	return volume.Request{Machine: machine, From: got.GetData()}, err
}
