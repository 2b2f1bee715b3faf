package server

import (
	"context"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/changes"
	"starling.dev/starling/feature/projects/destruction"
	"starling.dev/starling/feature/projects/forks"
	"starling.dev/starling/feature/projects/updater"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/kinds/project/fork"
)

// Fork makes a fenced copy of a project, or changes one.
func (s *Server) Fork(ctx context.Context, req *apiv1.ForkRequest) (*apiv1.ForkResponse, error) {
	forker := forks.Forker{
		Read: s.read, Snapshots: s.changes.Snapshots, Vault: s.cfg.Vault, Privileges: s.privileges, Trail: s.trail,
		Plan: func(ctx context.Context, c forks.Change) (*apiv1.PlanResponse, error) {
			return s.changes.Plan(ctx, setOfFork(c))
		},
		Writer: s.forkWriter(), Volumes: s.Volumes, Backups: s.Backups, Images: s.Images,
	}
	return forker.Fork(ctx, req)
}

// ExpireForks deletes the forks whose time is over, until the context ends.
func ExpireForks(ctx context.Context, s *Server) error {
	return forks.Expiry{Read: s.read, Writer: s.forkWriter(), Log: s.cfg.Logger}.Run(ctx, s.cfg.Driver.Turned)
}

func (s *Server) forkWriter() forks.Writer {
	return forks.Writer{
		Commit: func(ctx context.Context, c forks.Change) (*apiv1.ApplyResponse, error) {
			return s.changes.Write(ctx, setOfFork(c))
		},
		Confirm: updater.Voters{Read: s.read, StatusOn: s.statusOn}.Confirm,
	}
}

func setOfFork(c forks.Change) changes.Set {
	return changes.Set{
		Author: c.Author, Message: c.Message, Edits: c.Edits, Guard: c.Guard, Exempt: []api.Key{fork.Key(c.Fork)},
		Consent: destruction.Consent{Confirmed: true}, // forks need no question, and a new one is not in the log yet
	}
}

// copyForFork copies the data of a volume for a fork, on this machine, or says what that would cost.
func (s *Server) copyForFork(ctx context.Context, key api.Key, req *apiv1.TakeSnapshotRequest) (out *apiv1.VolumeSnapshot, err error) {
	if err := api.CheckName(req.GetFork()); err != nil || req.GetFork() == key.Namespace {
		return nil, api.Errorf(api.Invalid, "%q can't be a fork of %s", req.GetFork(), key.Namespace)
	}

	into := api.Key{Kind: key.Kind, Namespace: req.GetFork(), Name: key.Name}
	if req.GetData() != "" {
		return volumes.PastForFork(ctx, s.cfg.Volumes, key, into, req)
	}
	out = &apiv1.VolumeSnapshot{}
	if req.GetFromBackup() {
		out, err = volumes.BackupsForFork(ctx, s.cfg.Volumes, key, into, req)
	} else if req.GetTag() != "" {
		kept, failed := volumes.ForkSnapshot(ctx, s.cfg.Volumes, key, into, req.GetTag())
		out.Name, out.TimeMs, err = kept.Name, kept.Time.UnixMilli(), failed
	}

	if err == nil && req.GetTag() == "" {
		cost := volumes.ForkCost(ctx, s.cfg.Volumes, key)
		out.Used, out.Copied, out.Needs, out.Spare = cost.Used, cost.Copied, cost.Needs, cost.Spare
	}
	return out, err
}
