package web

import (
	"context"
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

// change is an edit by a person. It has either Text, or Set and Unset.
type change struct {
	// Key and Base name the object and the change that the person saw. Without them, Text describes new objects.
	Key  *apiv1.Key `json:"key"`
	Base string     `json:"base"`

	Text  string     `json:"text"`
	Set   api.Fields `json:"set"`
	Unset []string   `json:"unset"`
	Note  string     `json:"note"`
}

func (e editor) spec(ctx context.Context, key *apiv1.Key) (out spec, err error) {
	out.Text, out.Base, err = e.cfg.Program.Spec(ctx, client.KeyOf(key))
	return out, err
}

func (e editor) plan(ctx context.Context, c *change) (*apiv1.PlanResponse, error) {
	return submit(ctx, e, c, e.cfg.Peer.Plan)
}

func (e editor) apply(ctx context.Context, c *change) (*apiv1.ApplyResponse, error) {
	return submit(ctx, e, c, e.cfg.Peer.Apply)
}

func submit[T any](ctx context.Context, e editor, c *change, to func(context.Context, *apiv1.ApplyRequest) (*T, error)) (*T, error) {
	edits, locate, err := e.edits(ctx, c)
	if err != nil {
		return nil, err
	}

	answer, err := to(ctx, &apiv1.ApplyRequest{Edits: edits, Message: c.Note, Author: e.cfg.Author})
	if err != nil {
		return nil, locate(err)
	}
	return answer, nil
}

func (e editor) edits(ctx context.Context, c *change) (edits []*apiv1.Edit, locate func(error) error, err error) {
	if len(c.Set)+len(c.Unset) > 0 {
		patch := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: c.Key, Fields: c.Set, Unset: c.Unset, BaseRev: c.Base, MustExist: true}
		return []*apiv1.Edit{patch}, client.AsError, nil
	}

	edits, locate, err = e.cfg.Program.Parse(ctx, c.Text)
	switch {
	case err != nil:
		return nil, nil, err
	case len(edits) == 0:
		return nil, nil, errors.New("the text describes no object")
	case c.Key == nil:
		return edits, locate, nil
	case len(edits) > 1 || client.KeyOf(edits[0].GetKey()) != client.KeyOf(c.Key):
		return nil, nil, fmt.Errorf("the text must describe %s and nothing else", client.KeyOf(c.Key))
	}

	edits[0].BaseRev, edits[0].MustExist = c.Base, true
	return edits, locate, nil
}
