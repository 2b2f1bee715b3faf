package server

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/peer"
)

// around returns this machine's name and the machines to ask. There are none if the caller is a machine itself, or if this one has
// the rank member. *v receives this machine's view.
func (s *Server) around(ctx context.Context, v **apiv1.View) (self string, o sources.Clients, err error) {
	self, o, err = s.allAround(ctx, v)
	if err != nil || s.member || !s.callers.onMember() {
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
		if !s.member {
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
