package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
)

// relay forwards a stream between a client and another machine. err is the result of opening other.
func relay[In, Out any](client *connect.BidiStream[In, Out], other *connect.BidiStreamForClientSimple[In, Out], err error, first *In) error {
	if err != nil {
		return err
	}
	if err := other.Send(first); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	go func() {
		for {
			in, err := client.Receive()
			if err != nil && !errors.Is(err, io.EOF) {
				other.CloseResponse() // it breaks the other call too, which must not see a proper end
				return
			}
			if err != nil || other.Send(in) != nil {
				other.CloseRequest()
				return
			}
		}
	}()
	defer other.CloseResponse()
	for {
		out, err := other.Receive()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return rpc.Error(err)
		}
		if err := client.Send(out); err != nil {
			return err
		}
	}
}

// Forward carries one TCP connection to a port of a pod, or of one of the pods behind a service or deployment. If the first
// message closes the connection, Forward only checks that the pod exists.
func (s *Server) Forward(ctx context.Context, stream *connect.BidiStream[apiv1.ForwardData, apiv1.ForwardData]) error {
	first, err := stream.Receive()
	if err != nil {
		return err
	}
	key := rpc.KeyOf(first.GetKey())
	if first.GetPort() == 0 || first.GetPort() > 65535 {
		return rpc.Error(api.Errorf(api.SpecInvalid, "port %d: a port is between 1 and 65535", first.GetPort()))
	}
	isPod := false
	if err := s.read(ctx, func(c *peer.Core) *api.Error { isPod = c.Catalog().Table(key.Kind).HasContainers; return nil }); err != nil {
		return err
	}
	if !isPod {
		pod, port, err := s.cfg.Network.Behind(key, uint16(first.GetPort()))
		if err != nil {
			return rpc.Error(err)
		}
		key, first = pod, &apiv1.ForwardData{Key: rpc.KeyTo(pod), Port: uint32(port), Close: first.GetClose()}
	}
	p, err := s.enter(ctx, key, anyContainer)
	if err != nil || first.GetClose() {
		return err
	}
	if err := s.trail.BeforeFrequent(ctx, audit.Of("forward", key, fmt.Sprint("port ", first.GetPort()))); err != nil {
		return rpc.Error(err)
	}
	if p.Other != nil {
		other, err := p.Other.Forward(ctx)
		return relay(stream, other, err, first)
	}
	conn, err := s.cfg.Network.Dial(ctx, p.PodID, uint16(first.GetPort()))
	if err != nil {
		return rpc.Error(api.Errorf(api.MachineUnreachable, "connect to port %d of %s: %w", first.GetPort(), key, err))
	}
	defer conn.Close()
	return carry(stream, conn)
}

// carry copies both ways until the pod closes the connection or the client disconnects.
// One end is a stream of messages, which netutil.Splice can't join.
func carry(stream *connect.BidiStream[apiv1.ForwardData, apiv1.ForwardData], conn net.Conn) error {
	go func() {
		for {
			in, err := stream.Receive()
			if err != nil {
				conn.Close()
				return
			}
			if len(in.GetData()) > 0 {
				if _, err := conn.Write(in.GetData()); err != nil {
					return
				}
			}
			if tcp, ok := conn.(*net.TCPConn); ok && in.GetClose() {
				_ = tcp.CloseWrite() // the pod sees the end of the request
			}
		}
	}()
	buf := make([]byte, 32<<10)
	for {
		n, err := conn.Read(buf)
		if n > 0 {
			if err := stream.Send(&apiv1.ForwardData{Data: buf[:n]}); err != nil {
				return err
			}
		}
		if err != nil {
			return nil
		}
	}
}
