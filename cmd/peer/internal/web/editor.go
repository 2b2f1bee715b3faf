package web

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// editor reads, plans and applies the specs that a page edits.
type editor struct{ cfg Config }

// spec is an object as text.
type spec struct {
	Text string `json:"text"`
	Base string `json:"base"`
}

// change is an edit by a person. It has either an Input, or Set and Unset.
type change struct {
	// Key and Base name the object and the change that the person saw. Without them, the Input describes new objects.
	Key  *apiv1.Key `json:"key"`
	Base string     `json:"base"`

	Input
	Set   api.Fields `json:"set"`
	Unset []string   `json:"unset"`
	Note  string     `json:"note"`
	// Confirmed is that of [apiv1.ApplyRequest].
	Confirmed bool `json:"confirmed"`
}

func (e editor) spec(ctx context.Context, key *apiv1.Key) (out spec, err error) {
	out.Text, out.Base, err = e.cfg.Program.Spec(ctx, client.KeyOf(key))
	return out, err
}

// planned is a plan of the peer, with the remarks of its [Translation].
type planned struct {
	Plan    json.RawMessage `json:"plan"`
	Omitted []string        `json:"omitted,omitempty"`
	Notes   []string        `json:"notes,omitempty"`
}

func (e editor) plan(ctx context.Context, c *change) (planned, error) {
	t, err := e.translate(ctx, c)
	if err != nil {
		return planned{}, err
	}
	plan, err := e.cfg.Peer.Plan(ctx, &apiv1.ApplyRequest{Edits: t.Edits, Author: e.cfg.Author})
	if err != nil {
		return planned{}, t.Locate(err)
	}

	encoded, err := encode(plan)
	return planned{Plan: encoded, Omitted: t.Omitted, Notes: t.Notes}, err
}

func (e editor) apply(ctx context.Context, c *change) (*apiv1.ApplyResponse, error) {
	t, err := e.translate(ctx, c)
	if err != nil {
		return nil, err
	}
	done, err := e.cfg.Peer.Apply(ctx, &apiv1.ApplyRequest{Edits: t.Edits, Message: c.Note, Author: e.cfg.Author, Confirmed: c.Confirmed})
	if err != nil {
		return nil, t.Locate(err)
	}
	return done, nil
}

func (e editor) translate(ctx context.Context, c *change) (Translation, error) {
	if len(c.Set)+len(c.Unset) > 0 {
		patch := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: c.Key, Fields: c.Set, Unset: c.Unset, BaseRev: c.Base, MustExist: true}
		return Translation{Edits: []*apiv1.Edit{patch}, Locate: client.AsError}, nil
	}

	t, err := e.cfg.Program.Translate(ctx, c.Input, cmp.Or(c.Key.GetNamespace(), e.cfg.Namespace))
	switch {
	case err != nil:
		return t, err
	case len(t.Edits) == 0:
		return t, errors.New("the text describes no object")
	case c.Key == nil:
		return t, nil
	case len(t.Edits) > 1 || client.KeyOf(t.Edits[0].GetKey()) != client.KeyOf(c.Key):
		return t, fmt.Errorf("the text must describe %s and nothing else", client.KeyOf(c.Key))
	}

	t.Edits[0].BaseRev, t.Edits[0].MustExist = c.Base, true
	return t, nil
}
