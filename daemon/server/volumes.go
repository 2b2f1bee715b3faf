package server

import (
	"cmp"
	"context"
	"slices"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/feature/projects/snapshots"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/sources"
)

// Volumes lists the data on the disks of all reachable machines.
func (s *Server) Volumes(ctx context.Context, req *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error) {
	out := &apiv1.VolumesResponse{}
	self, others, err := s.around(ctx, &out.View)
	if err != nil {
		return nil, err
	}
	var points []rollback.Point
	if err := s.cfg.Driver.Query(ctx, func(c *peer.Core) { points = rollback.Points(c) }); err != nil {
		return nil, rpc.Error(err)
	}
	for _, i := range s.cfg.Volumes.List(ctx, isListed(req), req.GetCountIn()...) {
		out.Data = append(out.Data, &apiv1.VolumeData{
			Key: rpc.KeyTo(i.Key), Machine: self, Name: i.Name, Role: string(i.Role), Generation: i.Claim.Generation,
			TimeMs: max(i.Time.UnixMilli(), 0), Dir: i.Dir, Used: i.Used, Size: i.Size, SendingTo: i.To, Sent: i.Done, ToSend: i.Total,
			Before: snapshots.ChangeSetAfter(points, self, i.Key, i.Source), CountedMs: max(i.Counted.UnixMilli(), 0),
			UntilMs: max(i.Arrived.UnixMilli(), 0), BeganMs: unixMillis(i.Began),
		})
	}
	if req.GetPastOf() != nil {
		out.Data = append(out.Data, snapshots.Timed(points, self, s.cfg.Volumes.History(isListed(req)))...)
	}
	others.Ask(&out.View.Unreachable, func(c apiv1connect.StarlingClient) (func(), error) {
		theirs, err := c.Volumes(ctx, req)
		return func() { out.Data = append(out.Data, theirs.GetData()...) }, err
	})()
	out.Data = slices.DeleteFunc(out.Data, func(d *apiv1.VolumeData) bool { return !isListed(req)(rpc.KeyOf(d.GetKey())) })
	if out.Data, err = sources.WithoutFalseClaims(ctx, s.read, s.doubts, out.Data, isHome); err != nil {
		return nil, err
	}
	if err := s.cfg.Driver.Query(ctx, func(c *peer.Core) { sources.AddSync(c, out.Data) }); err != nil {
		return nil, rpc.Error(err)
	}
	slices.SortStableFunc(out.Data, func(a, b *apiv1.VolumeData) int {
		return cmp.Or(rpc.KeyOf(a.GetKey()).Compare(rpc.KeyOf(b.GetKey())), cmp.Compare(a.GetMachine(), b.GetMachine()))
	})
	return out, nil
}

func unixMillis(times []time.Time) (list []int64) {
	for _, t := range times {
		list = append(list, t.UnixMilli())
	}
	return list
}

// isListed returns the condition for the volumes that a request asks about.
func isListed(req *apiv1.VolumesRequest) func(api.Key) bool {
	of := req.GetPastOf()
	return func(key api.Key) bool {
		return of == nil || (key.Namespace == of.GetNamespace() && (of.GetName() == "" || key.Name == of.GetName()))
	}
}

// SendVolume receives a round from the home of a volume.
func (s *Server) SendVolume(ctx context.Context, stream *connect.BidiStream[apiv1.Chunk, apiv1.Chunk]) error {
	id, err := callerID(ctx)
	if err != nil {
		return rpc.Error(err)
	}
	return rpc.Error(s.cfg.Volumes.Serve(ctx, id, stream, abortOf(ctx)))
}

// ImportVolume makes an unused volume of this machine equal to a directory of the caller.
func (s *Server) ImportVolume(ctx context.Context, stream *connect.BidiStream[apiv1.Chunk, apiv1.Chunk]) error {
	audited := func(i volumes.Import) error { return s.trail.Before(ctx, audit.Of("volume import", i.Volume, i.Path)) }
	return rpc.Error(s.cfg.Volumes.ServeImport(ctx, stream, abortOf(ctx), audited))
}

// Backups lists the backups of a volume, and verifies or fetches them on request.
func (s *Server) Backups(ctx context.Context, req *apiv1.BackupsRequest) (*apiv1.BackupsResponse, error) {
	if err := s.checkReach(ctx, req.GetKey(), req.GetInto()); err != nil {
		return nil, err
	}
	if other, err := s.elsewhere(ctx, req.GetMachine()); err != nil {
		return nil, err
	} else if other != nil {
		out, err := other.Backups(ctx, req)
		return out, rpc.Error(err)
	}
	out, err := volumes.ListBackups(ctx, s.cfg.Volumes, rpc.KeyOf(req.GetKey()), rpc.KeyOf(req.GetInto()), req)
	return out, rpc.Error(err)
}

// DiscardData deletes a snapshot, or data that was set aside. A manager that passes the call on has applied the rule for destruction.
func (s *Server) DiscardData(ctx context.Context, req *apiv1.DiscardDataRequest) (*apiv1.DiscardDataResponse, error) {
	if err := s.checkReach(ctx, req.GetKey()); err != nil {
		return nil, err
	}
	if !s.forMachines {
		if err := s.changes.MayDiscard(ctx, req); err != nil {
			return nil, err
		}
	}

	action := "volume discard"
	if req.GetNow() {
		action += " --now"
	}
	if err := s.trail.Before(ctx, audit.Of(action, rpc.KeyOf(req.GetKey()), req.GetName()+" on "+req.GetMachine())); err != nil {
		return nil, rpc.Error(err)
	}
	return s.discardData(ctx, req)
}

// discardData deletes data on any machine. It neither checks the caller's rights, nor writes the audit trail.
func (s *Server) discardData(ctx context.Context, req *apiv1.DiscardDataRequest) (*apiv1.DiscardDataResponse, error) {
	if other, err := s.elsewhere(ctx, req.GetMachine()); err != nil {
		return nil, err
	} else if other != nil {
		out, err := other.DiscardData(ctx, req)
		return out, rpc.Error(err)
	}

	remove := s.cfg.Volumes.Discard
	if req.GetNow() {
		remove = s.cfg.Volumes.Erase
	}
	return &apiv1.DiscardDataResponse{}, rpc.Error(remove(ctx, rpc.KeyOf(req.GetKey()), req.GetName()))
}

// DuplicateData copies a snapshot, or data that no pod writes to, and sets the copy aside for a volume.
func (s *Server) DuplicateData(ctx context.Context, req *apiv1.DuplicateDataRequest) (*apiv1.DuplicateDataResponse, error) {
	key := rpc.KeyOf(req.GetKey())
	into := key
	into.Name = req.GetInto()
	if err := s.checkReach(ctx, req.GetKey(), rpc.KeyTo(into)); err != nil {
		return nil, err
	}
	if other, err := s.elsewhere(ctx, req.GetMachine()); err != nil {
		return nil, err
	} else if other != nil {
		out, err := other.DuplicateData(ctx, req)
		return out, rpc.Error(err)
	}

	name, err := volumes.Duplicate(ctx, s.cfg.Volumes, key, req.GetName(), into)
	return &apiv1.DuplicateDataResponse{Name: name}, rpc.Error(err)
}

// ConvertVolume moves a volume from a plain directory into its machine's pool.
func (s *Server) ConvertVolume(ctx context.Context, req *apiv1.ConvertVolumeRequest) (*apiv1.ConvertVolumeResponse, error) {
	if err := s.checkReach(ctx, req.GetKey()); err != nil {
		return nil, err
	}
	if err := s.trail.Before(ctx, audit.Of("volume convert", rpc.KeyOf(req.GetKey()), "on "+req.GetMachine())); err != nil {
		return nil, rpc.Error(err)
	}
	if other, err := s.elsewhere(ctx, req.GetMachine()); err != nil {
		return nil, err
	} else if other != nil {
		out, err := other.ConvertVolume(ctx, req)
		return out, rpc.Error(err)
	}

	converted, err := volumes.Convert(ctx, s.cfg.Volumes, rpc.KeyOf(req.GetKey()))
	return &apiv1.ConvertVolumeResponse{Converted: converted}, rpc.Error(err)
}

// isHome reports whether data is a volume's current one, or is being sent as such.
func isHome(d *apiv1.VolumeData) bool {
	return d.GetRole() == string(record.Home) || d.GetSendingTo() != ""
}
