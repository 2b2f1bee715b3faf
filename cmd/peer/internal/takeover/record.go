package takeover

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/compose"
	"starling.dev/starling/kinds/config"
)

// The stages beside [config.StageShakedown].
const (
	stageCopying = "copying"
	stageDone    = "done"
)

// fieldState is the config's field with the state as JSON.
const fieldState = "spec.values.state"

// record is the config of a takeover. Its stage and its id are empty until it is written.
type record struct {
	key       api.Key
	id, stage string
	state
}

// state is stored, so its fields keep their names.
type state struct {
	Adoption compose.Adoption `json:"adoption"`
	// Containers lists Docker's containers as they were before a shakedown.
	Containers []original `json:"containers,omitempty"`
	// Created lists the objects that a shakedown creates and a fallback deletes, as KIND/NAME.
	Created []string `json:"created,omitempty"`
	// Fallbacks makes the start of each fallback a revision, which a late request to open the ports then conflicts with.
	Fallbacks int `json:"fallbacks,omitempty"`
}

// original is the state to which a fallback returns a container.
type original struct {
	ID      string `json:"id"`
	Restart string `json:"restart"`
	Running bool   `json:"running,omitempty"`
	// Level orders the start. A container depends only on those of lower levels.
	Level int `json:"level,omitempty"`
}

// readRecord returns the record of a namespace.
func readRecord(ctx context.Context, peer *client.Client, namespace string) (record, error) {
	r := record{key: config.Key(namespace, config.Takeover)}
	o, err := get(ctx, peer, r.key)
	if o == nil {
		return r, err
	}

	f := api.Fields(o.GetFields())
	r.id, r.stage = o.GetId(), f.String(config.FieldStage)
	if err := json.Unmarshal([]byte(f.String(fieldState)), &r.state); err != nil || r.Adoption.Paths == nil {
		return r, fmt.Errorf("%s is not the record of a takeover; undo its edit with `peer rollback %[1]s`", r.key)
	}
	return r, nil
}

// get returns an object, or nil if it doesn't exist.
func get(ctx context.Context, peer *client.Client, key api.Key) (*apiv1.Object, error) {
	got, err := peer.Get(ctx, &apiv1.GetRequest{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name})
	if list := got.GetObjects(); len(list) > 0 && !list[0].GetDeleting() {
		return list[0], nil
	}
	if client.Is(err, api.NotFound) {
		return nil, nil
	}
	return nil, err
}

// Lookup is the type of [compose.Options.Adoption].
type Lookup = func(ctx context.Context, name, namespace string) (*compose.Adoption, error)

// Recorded looks up the adoption of a project, in any stage.
func Recorded(peer *client.Client) Lookup {
	return lookup(peer, func(record) error { return nil })
}

// Finished is like [Recorded], but fails during a takeover. The volumes then hold copies that are outdated or incomplete.
func Finished(peer *client.Client) Lookup {
	return lookup(peer, func(r record) error {
		const problem = "the takeover of %s from Docker is unfinished; repeat `peer deploy --from-docker` on %s"
		switch r.stage {
		case stageDone:
			return nil
		case stageCopying:
			const remedy = ".\nTo begin without Docker's data, delete the incomplete copies that `peer get volumes -n %[1]s` lists, and %[3]s"
			return fmt.Errorf(problem+remedy, r.key.Namespace, r.Adoption.Machine, r.key)
		}
		return fmt.Errorf(problem, r.key.Namespace, r.Adoption.Machine)
	})
}

func lookup(peer *client.Client, check func(record) error) Lookup {
	return func(ctx context.Context, _, namespace string) (*compose.Adoption, error) {
		r, err := readRecord(ctx, peer, namespace)
		if r.id == "" {
			return nil, err
		}
		return &r.Adoption, cmp.Or(err, check(r))
	}
}
