package volumes

import (
	"context"
	"errors"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/volume"
)

// createSibling creates a volume of the same namespace and size. fill sets data aside for it, and returns the request to continue from
// that. The new volume is deleted if fill fails, since an empty one must not pass for the data.
func (v Volume) createSibling(ctx context.Context, name, message string, fill func(into Volume) (volume.Request, error)) error {
	s, err := v.state(ctx)
	if err != nil && !client.Is(err, api.NotFound) { // a deleted volume still has data
		return err
	}

	into := v
	into.Key = client.KeyTo(volume.Key(v.Key.GetNamespace(), name))
	create := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: into.Key, MustNotExist: true}
	if size, ok := s.Fields["spec.size"]; ok {
		create.Fields = api.Fields{"spec.size": size}
	}
	if err := into.write(ctx, "for data of "+client.KeyOf(v.Key).String(), create); err != nil {
		return err
	}

	var request volume.Request
	_, err = into.await(ctx, volume.StepHold, func(s state) bool { return s.Held() })
	if err == nil {
		request, err = fill(into)
	}
	if err != nil {
		remove := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: into.Key}
		return errors.Join(err, into.write(context.WithoutCancel(ctx), "its data did not arrive", remove))
	}
	return into.replace(ctx, message, request)
}

// RecoverAs creates a new volume with a copy of some data, and leaves this one as it is.
func (v Volume) RecoverAs(ctx context.Context, data, name string) error {
	d, err := v.find(ctx, data)
	if err != nil {
		return err
	}

	message := "continue from " + data + " of " + client.KeyOf(v.Key).String()
	return v.createSibling(ctx, name, message, func(into Volume) (volume.Request, error) {
		return v.duplicate(ctx, d.GetMachine(), d.GetName(), into)
	})
}

// duplicate sets a copy of some data aside for a volume, and returns the request to continue from it.
func (v Volume) duplicate(ctx context.Context, machine, data string, into Volume) (volume.Request, error) {
	v.Say("copying %s/%s", machine, data)
	got, err := v.Peer.DuplicateData(ctx, &apiv1.DuplicateDataRequest{Key: v.Key, Machine: machine, Name: data, Into: into.Key.GetName()})
	return volume.Request{Machine: machine, From: got.GetName()}, err
}
