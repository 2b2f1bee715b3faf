package takeover

import (
	"context"
	"encoding/json"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/deploy"
	"starling.dev/starling/kinds/config"
)

// journal writes the record. Each write fails if the record has changed since this journal last saw it.
type journal struct {
	record
	session deploy.Session
	change  string // the record's newest
	// served means that the ports have been open. A rollback of the record doesn't undo that.
	served bool
}

func openJournal(ctx context.Context, s deploy.Session, namespace string) (*journal, error) {
	j := &journal{session: s}
	history, err := s.Peer.History(ctx, &apiv1.HistoryRequest{Key: client.KeyTo(config.Key(namespace, config.Takeover)), Diff: true})
	if err != nil && !client.Is(err, api.NotFound) {
		return nil, err
	}
	opens := func(d *apiv1.FieldDiff) bool {
		return d.GetPath() == config.FieldStage && d.GetNew() == api.Str(stageDone)
	}
	for _, e := range history.GetEntries() {
		if e.GetRefused() == "" {
			j.served = !e.GetDeletes() && (j.served || slices.ContainsFunc(e.GetDiff(), opens))
		}
		if e.GetCurrent() {
			j.change = e.GetChange()
		}
	}

	j.record, err = readRecord(ctx, s.Peer, namespace) // second, so that it is no older than the change
	j.served = j.served || j.stage == stageDone
	return j, err
}

// write stores the record with a stage, in one change set with other edits. It returns the outcomes of those.
func (j *journal) write(ctx context.Context, stage, message string, edits ...*apiv1.Edit) (*apiv1.ApplyResponse, error) {
	state, _ := json.Marshal(j.state) // it is plain data
	own := &apiv1.Edit{
		Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: client.KeyTo(j.key), MustNotExist: j.id == "", MustExist: j.id != "",
		Fields: api.Fields{config.FieldStage: api.Str(stage), fieldState: api.Str(string(state))},
	}
	if own.MustExist {
		own.BaseRev = j.change
	}

	done, err := j.session.Peer.Apply(ctx, &apiv1.ApplyRequest{
		Edits: append([]*apiv1.Edit{own}, edits...), Message: message, Author: j.session.Author, NoSnapshot: true,
		Confirmed: true, // its volumes get the data of Docker's, and it deletes none
	})
	if err != nil {
		return nil, client.AsError(err)
	}

	for _, o := range done.GetOutcomes() {
		if client.KeyOf(o.GetKey()) == j.key && o.GetResult() != "unchanged" {
			j.id, j.change, j.stage = o.GetId(), o.GetChange(), stage
		}
	}
	done.Outcomes = slices.DeleteFunc(done.Outcomes, func(o *apiv1.Outcome) bool {
		return client.KeyOf(o.GetKey()) == j.key || o.GetResult() == "unchanged"
	})
	return done, nil
}
