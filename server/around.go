package server

import (
	"context"
	"maps"
	"slices"
	"sync"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/internal/base/fanout"
	"starling.dev/starling/peer"
)

// others holds a client for each member that can be called, by name.
type others map[string]apiv1connect.StarlingClient

// around returns this machine's name and the machines to ask. There are none if the caller is a machine itself, or if this one has
// the rank member. *v receives this machine's view.
func (s *Server) around(ctx context.Context, v **apiv1.View) (self string, o others, err error) {
	self, o, err = allAround(ctx, s, v)
	if err != nil || s.member || !s.callers.onMember() {
		return self, o, err
	}
	return self, others{}, s.read(ctx, func(c *peer.Core) *api.Error {
		(*v).AskManager, _ = peer.AnyManager(c)
		return nil
	})
}

// allAround is like around, for the questions that a member may ask too.
func allAround(ctx context.Context, s *Server, v **apiv1.View) (self string, o others, err error) {
	o = others{}
	var members []peer.MemberInfo
	err = s.read(ctx, func(c *peer.Core) *api.Error {
		*v, self = view(c), c.Self().Name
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

// ask sends a question to all members at once, and returns a function that waits for them. question asks one
// member and returns a function that stores the answer; ask calls these functions one at a time. Members that
// fail are added to unreachable.
func (o others) ask(unreachable *[]string, question func(apiv1connect.StarlingClient) (take func(), err error)) (wait func()) {
	var mu sync.Mutex
	return fanout.Start(slices.Collect(maps.Keys(o)), fanout.All, func(name string) {
		take, err := question(o[name])
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			*unreachable = append(*unreachable, name)
			return
		}
		take()
	})
}
