package server

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/audit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Releases holds the archives of releases on this machine.
type Releases interface {
	Add(archive io.Reader) (*apiv1.Release, error)
	Open(*apiv1.Release) (io.ReadCloser, error)
}

// LoadRelease verifies the archive of a release, and keeps it for an upgrade.
func (s *Server) LoadRelease(_ context.Context, in *connect.ClientStream[apiv1.Chunk]) (*apiv1.Release, error) {
	added, err := s.cfg.Releases.Add(apiv1.ReadChunks(in))
	return added, wire.Error(err)
}

// ExportRelease sends the archive of a release to another machine.
func (s *Server) ExportRelease(_ context.Context, req *apiv1.Release, out *connect.ServerStream[apiv1.Chunk]) error {
	archive, err := s.cfg.Releases.Open(req)
	if err != nil {
		return wire.Error(err)
	}
	defer archive.Close()
	return wire.Error(apiv1.CopyChunks(out.Send, archive))
}

// Backup sends the cluster's state, with this machine's keys.
func (s *Server) Backup(ctx context.Context, _ *apiv1.BackupRequest, out *connect.ServerStream[apiv1.Chunk]) error {
	if err := s.trail.Before(ctx, audit.Record{Action: "backup"}); err != nil {
		return wire.Error(err)
	}
	return wire.Error(apiv1.WriteChunks(out.Send, func(w io.Writer) error { return s.cfg.Backup(ctx, w) }))
}

// Health checks this machine, its pods, and its connections to the other machines.
func (s *Server) Health(ctx context.Context, _ *apiv1.HealthRequest) (*apiv1.HealthResponse, error) {
	out := s.cfg.Network.Health()
	check := func(name string, ok bool, fault string) {
		if out.Checks[name] = new(apiv1.Check); !ok {
			out.Checks[name].Fault = fault
		}
	}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		keys := []api.Key{{Kind: "Machine", Name: c.Self().Name}}
		for _, o := range c.Here() {
			keys = append(keys, o.Key)
		}
		for _, key := range keys {
			if seen, ok := c.See(key); ok && !seen.Object.Deleted {
				out.Checks[key.String()] = checkOf(seen)
			}
		}
		for _, m := range c.Members() {
			check("connection to "+m.Name, m.Alive, "the machine is silent")
		}
		able, need := c.Quorum()
		check("quorum", able >= need, "too few voters are reachable")
		check("log", peer.SyncedOrAlone(c), "no other machine has the same entries")
		if c.Trust().Users() != nil {
			check(apiv1.UsersCheck, true, "")
		}
		if c.Trust().HasRanks() {
			check(apiv1.RanksCheck, true, "")
		}
		return nil
	})
}

func checkOf(s engine.Seen) *apiv1.Check {
	o, out := objectTo(s), &apiv1.Check{}
	if s.Eval.Verdict != lifecycle.Converged {
		out.Fault = fmt.Sprintf("%s (%s)", o.GetVerdict(), o.GetPhase())
	}
	status := api.Fields(o.GetStatus())
	for _, name := range status.Keys("status.containers") {
		out.Processes = append(out.Processes, status.Int(api.Child("status.containers", name)+".pid"))
	}
	out.Spec = checkDigest(o)
	return out
}

// checkDigest changes when an object has a good reason for other processes: it was edited, or a main container has finished its work.
// The previous release judges an upgrade by comparing this digest with its own, so it must stay the same otherwise.
func checkDigest(o *apiv1.Object) string {
	text := fmt.Append(nil, o.GetId(), o.GetFields())
	spec, status := api.Fields(o.GetFields()), api.Fields(o.GetStatus())
	for _, name := range status.Keys("status.containers") {
		isMain := spec.String(api.Child("spec.containers", name)+".role") == ""
		if isMain && status[api.Child("status.containers", name)+".exit"] == api.Int(0) {
			text = fmt.Append(text, " ", name)
		}
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}
