package server

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// around returns this machine's name and the machines to ask. There are none if the caller is a machine itself, or if this one has
// the rank member. *v receives this machine's view.
func (s *Server) around(ctx context.Context, v **apiv1.View) (self string, o sources.Clients, err error) {
	self, o, err = s.allAround(ctx, v)
	if err != nil || s.forMachines || !s.callers.onMember() {
		return self, o, err
	}
	return self, sources.Clients{}, s.read(ctx, func(c *peer.Core) *api.Error {
		(*v).AskManager, _ = peer.AnyManager(c)
		return nil
	})
}

// allAround is like around, for the questions that a member may ask too.
func (s *Server) allAround(ctx context.Context, v **apiv1.View) (self string, o sources.Clients, err error) {
	o = sources.Clients{}
	var members []peer.MemberInfo
	err = s.read(ctx, func(c *peer.Core) *api.Error {
		*v, self = sources.View(c), c.Self().Name
		if !s.forMachines {
			members = callable(c)
		}
		return nil
	})
	for _, m := range members {
		o[m.Name] = s.memberClient(m.ID, m.Name)
	}
	return self, o, err
}

// callable returns the other members that can be called, sorted by name. In a large cluster, most have no open connection.
func callable(c *peer.Core) []peer.MemberInfo {
	return slices.DeleteFunc(c.Members(), func(m peer.MemberInfo) bool { return m.ID == c.Self().ID || !(m.Connected || m.Reached) })
}

// elsewhere returns a client for another machine's API, or nil for this machine. On a member, it refuses other machines.
func (s *Server) elsewhere(ctx context.Context, machine string) (apiv1connect.StarlingClient, error) {
	other, err := s.clientOf(ctx, machine)
	if other == nil {
		return nil, err
	}
	if err := s.refuseOnMember(ctx, "reach into "+machine); err != nil {
		return nil, err
	}
	return other, nil
}

// clientOf is like elsewhere, for the calls that a member may make too.
func (s *Server) clientOf(ctx context.Context, machine string) (apiv1connect.StarlingClient, error) {
	var id crdt.MachineID
	here := false
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		var ok bool
		id, ok = c.IDOf(machine)
		here = id == c.Self().ID
		if !ok {
			return api.Errorf(api.NotFound, "this cluster has no machine %q", machine)
		}
		return nil
	})
	switch {
	case err != nil || here:
		return nil, err
	case s.forMachines:
		return nil, rpc.Error(api.Errorf(api.MachineUnreachable, "the pod has left the machine that received this request; try again"))
	}
	return s.memberClient(id, machine), nil
}
