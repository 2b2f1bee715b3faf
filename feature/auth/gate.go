package auth

import (
	"context"
	"net/http"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
)

// Gate is an interceptor that applies the table to every call of a handler.
type Gate struct {
	// Identify returns the caller of a call, or the reason why the caller is no longer admitted.
	Identify func(context.Context) (Caller, error)
	// NeedManager returns an error if this machine is a member. action completes "only managers can". Optional.
	NeedManager func(ctx context.Context, action string) error
	// Refuse converts a refusal to the error that clients get.
	Refuse func(error) error
	// Journal records the refusals of the gate and of the calls behind it.
	Journal *Journal
}

// admit checks the kind of the caller, and returns a context with the caller.
func (g Gate) admit(ctx context.Context, procedure string) (context.Context, error) {
	caller, err := g.Identify(ctx)
	if err == nil {
		err = Check(caller.Kind, procedure)
	}
	if action, limited := ofManagers[nameOf(procedure)]; limited && err == nil && g.NeedManager != nil {
		err = g.NeedManager(ctx, action)
	}
	return context.WithValue(ctx, callerKey{}, caller), err
}

// mayAsk returns an error unless the caller has the rights for a request.
func (c Caller) mayAsk(procedure string, request any) error {
	if c.Kind != User {
		return nil
	}
	r, _ := ruleOf(procedure)
	if err := c.May(r.needs(request.(proto.Message))...); err != nil { // the service has only such requests
		return err
	}
	return nil
}

// WrapUnary implements [connect.Interceptor].
func (g Gate) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, req connect.AnyRequest) (res connect.AnyResponse, err error) {
		procedure := req.Spec().Procedure
		ctx, err = g.admit(ctx, procedure)
		caller := CallerOf(ctx)
		defer func() { g.Journal.Note(caller, procedure, err) }()

		if err == nil {
			err = caller.mayAsk(procedure, req.Any())
		}
		if err != nil {
			return nil, g.Refuse(err)
		}

		res, err = next(ctx, req)
		if err != nil || caller.Has(Need{Right: Read}) {
			return res, err
		}
		return otherAnswer{res, caller.filtered(res.Any().(proto.Message))}, nil
	}
}

// otherAnswer is a response with another message.
type otherAnswer struct {
	connect.AnyResponse
	message proto.Message
}

func (a otherAnswer) Any() any { return a.message }

// WrapStreamingHandler implements [connect.Interceptor].
func (g Gate) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return func(ctx context.Context, conn connect.StreamingHandlerConn) (err error) {
		procedure := conn.Spec().Procedure
		ctx, err = g.admit(ctx, procedure)
		caller := CallerOf(ctx)
		defer func() { g.Journal.Note(caller, procedure, err) }()

		// A handler may act on a stream without a message, so the right can't wait for the first one.
		if r, _ := ruleOf(procedure); err == nil && r.scope == everywhere && !caller.Has(Need{Right: r.right}) {
			err = caller.May(Need{Right: r.right})
		}
		if err != nil {
			return g.Refuse(err)
		}

		if caller.Kind == User {
			conn = &userStream{StreamingHandlerConn: conn, caller: caller, refuse: g.Refuse}
		}
		return next(ctx, conn)
	}
}

// userStream checks the first message of a user, which names the object of the stream. It sends only messages that the user may read.
type userStream struct {
	connect.StreamingHandlerConn
	caller  Caller
	refuse  func(error) error
	checked bool
}

func (s *userStream) Receive(message any) error {
	if err := s.StreamingHandlerConn.Receive(message); err != nil || s.checked {
		return err
	}
	if err := s.caller.mayAsk(s.Spec().Procedure, message); err != nil {
		return s.refuse(err)
	}
	s.checked = true
	return nil
}

func (s *userStream) Send(message any) error {
	if s.caller.Has(Need{Right: Read}) || s.Spec().StreamType == connect.StreamTypeBidi {
		return s.StreamingHandlerConn.Send(message) // a stream in both directions is about one object
	}

	m := message.(proto.Message)
	if !s.caller.sees(m.ProtoReflect()) {
		return nil
	}
	return s.StreamingHandlerConn.Send(s.caller.filtered(m))
}

// WrapStreamingClient implements [connect.Interceptor]. A gate does not concern clients.
func (Gate) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return next
}

// Guard protects a handler outside of the service. need returns the need of a request, and refuse writes a refusal.
func (g Gate) Guard(next http.Handler, need func(*http.Request) Need, refuse func(http.ResponseWriter, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		caller, err := g.Identify(r.Context())
		if err == nil && !caller.Has(need(r)) {
			err = caller.May(need(r))
		}
		if err != nil {
			g.Journal.Note(caller, r.Method+" "+r.URL.Path, err)
			refuse(w, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isRefusal reports whether an error means that the caller is unknown or lacks a right.
func isRefusal(err error) bool {
	switch api.CodeOf(err) {
	case api.Forbidden, api.Unauthorized, api.LoginRefused:
		return true
	}
	return false
}
