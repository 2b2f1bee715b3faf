package volumes

import (
	"context"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/volume"
)

// AwaitRestore waits until the volume continues from the data that its last rollback has asked for.
func (v Volume) AwaitRestore(ctx context.Context) error {
	say, key := v.Say, client.KeyOf(v.Key)
	v.Say = func(format string, args ...any) { say(key.String()+": "+format, args...) } // a rollback may have several volumes

	asked, err := v.state(ctx)
	if err != nil {
		return err
	}
	s, err := v.awaitConfirmed(ctx, func(s state) bool {
		_, pending := s.Restoring()
		return !pending || s.RestoreOvertaken()
	})

	switch {
	case err != nil:
		return err
	case !s.Fields.Has(volume.FieldRestore):
		return api.Errorf(api.NotInForce, "the restore of %s was cancelled, so the earlier specs run with its newer data", s.Key)
	case s.Fields[volume.FieldRestore] != asked.Fields[volume.FieldRestore]:
		return api.Errorf(api.NotInForce, "another rollback with data has replaced this one; see `peer history %s`", s.Key)
	case s.RestoreOvertaken():
		return api.Errorf(api.NotInForce, "%s is not restored: %s", s.Key, volume.Overtaken(s.Key))
	}
	v.Print(s.Key.String() + " is restored on " + s.Home() + "\n")
	return nil
}

// cancelRestore ends a restore for all its volumes that have not switched yet.
func (v Volume) cancelRestore(ctx context.Context, id string) error {
	got, err := v.Peer.Get(ctx, &apiv1.GetRequest{Kind: v.Key.GetKind()})
	if err != nil {
		return err
	}

	req := &apiv1.ApplyRequest{Author: v.Author, Message: "cancel the restore"}
	for _, o := range got.GetObjects() {
		s := volume.Read(client.KeyOf(o.GetKey()), o.GetId(), o.GetFields(), o.GetStatus())
		if parts := s.Fields.Strings(volume.FieldRestore); len(parts) == 0 || parts[0] != id {
			continue
		}
		if _, pending := s.Restoring(); !pending {
			v.Say("%s is restored already; `peer volume recover` continues from its newer data", s.Key)
			continue
		}
		v.Say("%s keeps its newer data, and its workloads start with the earlier specs", s.Key)
		unset := []string{volume.FieldRequest, volume.FieldRestore}
		req.Edits = append(req.Edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: o.GetKey(), Unset: unset})
	}
	_, err = v.Peer.Apply(ctx, req)
	return err
}
