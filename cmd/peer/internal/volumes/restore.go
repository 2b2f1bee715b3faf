package volumes

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/past"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

// Restore replaces the data with an earlier state, or creates a new volume with that. at is a time, the ID of a state, or "" for the
// last backup.
func (v Volume) Restore(ctx context.Context, at, as string) error {
	from, err := v.choose(ctx, at)
	if err != nil {
		return err
	}
	message := fmt.Sprintf("restore %s %s", from.Kind, from.ID())
	fill := func(into Volume) (volume.Request, error) {
		if from.Kind == past.Backup {
			return v.fetch(ctx, from, into)
		}
		return v.duplicate(ctx, from.Machine, from.Name, into)
	}
	if as != "" {
		return v.createSibling(ctx, as, message, fill)
	}

	request, err := fill(v)
	if err != nil {
		return err
	}
	newer := v.homeID(ctx)
	if err := v.replace(ctx, message, request); err != nil {
		return err
	}
	v.Say("Its pods restart with the restored data. The newer data was set aside; `peer volume recover %s %s` returns to it.",
		client.KeyOf(v.Key), cmp.Or(newer, "DATA"))
	return nil
}

// homeID returns the ID of the data that the pods use, or "" if no reachable machine has that.
func (v Volume) homeID(ctx context.Context) string {
	got, _ := v.Peer.Volumes(ctx, &apiv1.VolumesRequest{PastOf: v.Key}) // the caller notices errors by its own calls
	for _, d := range got.GetData() {
		if d.GetRole() == string(record.Home) {
			return d.GetMachine() + "/" + d.GetName()
		}
	}
	return ""
}

// choose returns the state that a value of --at names.
func (v Volume) choose(ctx context.Context, at string) (past.State, error) {
	s, err := v.state(ctx)
	if err != nil {
		return past.State{}, err
	}
	if at == "" {
		return v.lastBackup(ctx, s)
	}

	got, err := v.Peer.Volumes(ctx, &apiv1.VolumesRequest{PastOf: v.Key})
	if err != nil {
		return past.State{}, err
	}
	moment, noTime := v.Clock.At(at)
	finder := past.Finder{Volume: s.Key, Home: s.Home(), Listed: got, At: moment}
	if s.Fields.Has("spec.backup.to") {
		finder.Backups = func() ([]*apiv1.VolumeBackup, error) { return v.allBackups(ctx, false) }
	}

	if noTime != nil {
		from, found, err := finder.Named(at)
		if !found {
			return from, cmp.Or[error](err, api.Errorf(api.Invalid, "%w, or give an ID from `peer volume history %s`", noTime, s.Key))
		}
		v.sayChoice(from, from.Time)
		return from, nil
	}

	found, err := finder.Find()
	if err != nil {
		return past.State{}, err
	}
	if found.Lack != "" {
		return past.State{}, api.Errorf(api.NotFound, "%s; nothing was changed", found.Lack)
	}
	for _, doubt := range found.Doubts {
		v.Say("warning: %s", doubt)
	}
	v.sayChoice(found.State, found.Instant)
	return found.State, nil
}

func (v Volume) lastBackup(ctx context.Context, s state) (past.State, error) {
	if !s.Fields.Has("spec.backup.to") {
		const format = "the spec of %s does not say where backups go; to go back in its history, add a time, as in --at 14:06"
		return past.State{}, api.Errorf(api.NotFound, format, s.Key)
	}
	list, err := v.backups(ctx, false)
	if err == nil {
		err = ambiguous(s, list)
	}
	if err != nil {
		return past.State{}, err
	}
	return past.List(nil, list[len(list)-1:])[0], nil
}

// sayChoice names the instant of a state. [Volume.fetch] does that for a backup.
func (v Volume) sayChoice(from past.State, instant time.Time) {
	if from.Kind != past.Backup && !instant.IsZero() {
		v.Print(fmt.Sprintf("%s (%s) has the data as of %s\n", from.ID(), from.Kind, instant.Format(past.Layout)))
	}
}

// History prints all earlier states.
func (v Volume) History(ctx context.Context) error {
	got, err := v.Peer.Volumes(ctx, &apiv1.VolumesRequest{PastOf: v.Key})
	if err != nil {
		return err
	}
	s, err := v.state(ctx)
	if err != nil && len(got.GetData()) == 0 { // a deleted volume still has data
		return err
	}
	var backups []*apiv1.VolumeBackup
	if s.Fields.Has("spec.backup.to") {
		backups, err = v.allBackups(ctx, false)
		if err != nil {
			v.Say("warning: the backups are not listed: %s", rpc.Message(err))
		}
	}

	list := past.List(got.GetData(), backups)
	v.Print(cmp.Or(v.Style.Past(list), fmt.Sprintf("%s has no earlier state yet; see `peer why %[1]s`\n", client.KeyOf(v.Key))))
	for _, machine := range got.GetView().GetUnreachable() { // a history stays on a former home
		v.Say("%s can't be reached, so any snapshots there are not listed.", machine)
	}
	return nil
}
