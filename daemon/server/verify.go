package server

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// Verify proves that the lifecycles converge, including the steps of custom loops.
func (s *Server) Verify(ctx context.Context, req *apiv1.VerifyRequest) (*apiv1.VerifyResponse, error) {
	out := &apiv1.VerifyResponse{}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		out.View = sources.View(c)
		graphs := c.Graphs()
		if req.GetKind() != "" {
			graphs = slices.DeleteFunc(graphs, func(g *lifecycle.Graph) bool { return g.Kind != req.GetKind() })
			if len(graphs) == 0 {
				return api.Errorf(api.NotFound, "there is no kind %q", req.GetKind())
			}
		}
		out.Misfits = c.Misfits()
		proof, err := lifecycle.Verify(graphs...)
		if err != nil {
			return api.Errorf(api.LoopRefused, "the lifecycles conflict: %w", err)
		}
		out.Proof = proof.String()
		return draw(out, graphs, req.GetDrawing())
	})
}

func draw(out *apiv1.VerifyResponse, graphs []*lifecycle.Graph, how string) *api.Error {
	switch {
	case how == "":
		return nil
	case len(graphs) != 1:
		return api.Errorf(api.Invalid, "a drawing shows one lifecycle, so name a kind")
	case how == "dot":
		out.Drawing = graphs[0].Dot()
	case how == "svg":
		out.Drawing = graphs[0].SVG()
	default:
		return api.Errorf(api.Invalid, "unknown format %q; use dot or svg", how)
	}
	return nil
}

// Explain returns the steps that read a field, and the step that writes it.
func (s *Server) Explain(ctx context.Context, req *apiv1.ExplainRequest) (*apiv1.ExplainResponse, error) {
	out := &apiv1.ExplainResponse{}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		out.View = sources.View(c)
		for _, g := range c.Graphs() {
			if g.Kind != req.GetKind() {
				continue
			}
			out.Readers = g.Readers(req.GetPath())
			_, one := c.Catalog().FieldOf(g.Kind, req.GetPath())
			if !one && !api.Below(req.GetPath(), "status.loops") {
				return nil // a group of fields has no single writer
			}
			if out.Loop, out.Step = g.Writer(req.GetPath()); out.Loop != "" {
				out.Entries = uint32(g.Budget(out.Loop))
			}
			return nil
		}
		return api.Errorf(api.NotFound, "there is no kind %q", req.GetKind())
	})
}
