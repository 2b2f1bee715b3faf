package server

import (
	"context"
	"encoding/hex"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server/changes"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/destruction"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/audit"
)

// Apply writes a change set.
func (s *Server) Apply(ctx context.Context, req *apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
	edits, err := editsOf(req)
	if err != nil {
		return nil, rpc.Error(err)
	}
	if req.GetSnapshot() && req.GetNoSnapshot() {
		return nil, rpc.Error(api.Errorf(api.Invalid, "the request asks for snapshots and for none"))
	}
	if len(req.GetCommit()) > audit.MaxNote {
		return nil, rpc.Error(api.Errorf(api.Invalid, "the name of the commit is longer than %d bytes", audit.MaxNote))
	}

	set := setOf(req, edits)
	call, isCall := connect.CallInfoForHandlerContext(ctx)
	set.OnTerminal = isCall && call.RequestHeader().Get(apiv1.TerminalHeader) != ""
	set.Record.Commit, set.Record.TrialMs = req.GetCommit(), req.GetTrialMs()
	if set.Record.TrialMs > 0 {
		set.Record.Namespace = projects.Of(keysOf(edits))
	}
	return s.changes.Write(ctx, set)
}

func keysOf(edits []peer.Edit) (keys []api.Key) {
	for _, e := range edits {
		keys = append(keys, e.Key)
	}
	return keys
}

func setOf(req *apiv1.ApplyRequest, edits []peer.Edit) changes.Set {
	set := changes.Set{Author: req.GetAuthor(), Message: req.GetMessage(), Edits: edits, Snapshots: changes.DefaultSnapshots}
	set.Authored, set.OneOff = true, req.GetOneOff()
	set.Consent = destruction.Consent{Confirmed: req.GetConfirmed(), Now: req.GetNow()}
	set.Sources = map[api.Key]string{}
	for _, e := range req.GetEdits() {
		if e.GetImplied() {
			set.Implied = append(set.Implied, rpc.KeyOf(e.GetKey()))
		}
		if source := e.GetValuesAre(); source != "" {
			set.Sources[rpc.KeyOf(e.GetKey())] = source
		}
	}

	switch {
	case req.GetNoSnapshot():
		set.Snapshots = changes.NoSnapshots
	case req.GetSnapshot():
		set.Snapshots = changes.AllSnapshots
	}
	return set
}

func editsOf(req *apiv1.ApplyRequest) ([]peer.Edit, error) {
	var edits []peer.Edit
	for _, e := range req.GetEdits() {
		edit := peer.Edit{
			Key: rpc.KeyOf(e.GetKey()), Fields: api.Fields(e.GetFields()), Unset: e.GetUnset(),
			MustExist: e.GetMustExist(), MustNotExist: e.GetMustNotExist(), Seen: e.GetSeen(),
		}
		if err := admit.CheckSize(edit); err != nil {
			return nil, err
		}

		switch e.GetKind() {
		case apiv1.EditKind_EDIT_KIND_PATCH:
			edit.Kind = peer.EditPatch
		case apiv1.EditKind_EDIT_KIND_DELETE:
			edit.Kind = peer.EditDelete
		case apiv1.EditKind_EDIT_KIND_SWITCH:
			mode, err := lifecycle.ParseMode(e.GetSwitchTo().GetMode())
			if err != nil {
				return nil, api.Errorf(api.SpecInvalid, "switch %s: %w", edit.Key, err)
			}
			to := e.GetSwitchTo()
			edit.Kind = peer.EditSwitch
			edit.Switch = peer.Switch{Target: to.GetTarget(), Mode: mode, Skip: to.GetSkip(), Cancel: to.GetCancel()}
		case apiv1.EditKind_EDIT_KIND_APPLY:
			edit.Fields = rollback.WithoutRestore(edit.Fields)
		default:
			return nil, api.Errorf(api.SpecInvalid, "%s: the edit has no kind", edit.Key)
		}
		if base := e.GetBaseRev(); base != "" {
			if err := parseID(base, &edit.Base); err != nil {
				return nil, err
			}
		}
		edits = append(edits, edit)
	}
	return edits, nil
}

func parseID(s string, id *crdt.ID) error {
	raw, err := hex.DecodeString(s)
	if err != nil || len(raw) != len(id) {
		return api.Errorf(api.SpecInvalid, "%q is not a change ID", s)
	}
	copy(id[:], raw)
	return nil
}

// Plan returns what a change set would do. It writes nothing.
func (s *Server) Plan(ctx context.Context, req *apiv1.ApplyRequest) (*apiv1.PlanResponse, error) {
	edits, err := editsOf(req)
	if err != nil {
		return nil, rpc.Error(err)
	}
	return s.changes.Plan(ctx, setOf(req, edits))
}
