package specs

import (
	"context"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
)

// Text returns an object's spec for an editor, and the base against which the edit is to be applied.
func Text(ctx context.Context, conn *command.Connection, key api.Key) (spec, base string, err error) {
	if base, err = headOf(ctx, conn, key); err != nil {
		return "", "", err
	}
	o, err := conn.GetOne(ctx, client.KeyTo(key))
	if err != nil {
		return "", "", err
	}
	return text.ObjectYAML(&apiv1.Object{Key: o.GetKey(), Rev: o.GetRev(), Fields: o.GetFields()}), base, nil
}

// Parse returns the edits that apply a text, and a function that adds places in that text to a peer's error.
// Specs that name no namespace get the given one.
func Parse(ctx context.Context, keys *command.Resolver, namespace, spec string) ([]*apiv1.Edit, func(error) error, error) {
	files := []rawFile{{"spec", []byte(spec)}}
	specs, err := parseFiles(ctx, placement{keys: keys, namespace: namespace}, files)
	return applyEdits(specs), func(err error) error { return located(err, specs) }, err
}
