package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

func forwardCommand(c *cli) *cobra.Command {
	return &cobra.Command{
		Use: "forward OBJ LOCAL:REMOTE", Short: "Forward a local port to a pod",
		Long:              "Listen on a loopback port of this computer, and forward each connection to a port of the pod, or to a ready pod of\nthe deployment or service. Local port 0 picks a free port.",
		Example:           "  peer forward web 8080:8080\n  peer forward web 0:8080\n  peer forward service/web 8080:80",
		Args:              exactArgs(2, "a pod and its ports"),
		ValidArgsFunction: c.completeObject,
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := c.oneObject(cmd.Context(), args[:1])
			if err != nil {
				return err
			}
			local, remote, err := parsePorts(args[1])
			if err != nil {
				return err
			}
			return c.forward(cmd.Context(), key, local, remote)
		},
	}
}

// parsePorts parses "LOCAL:REMOTE", or "PORT" for both. Local port 0 selects any free port.
func parsePorts(s string) (local, remote uint16, err error) {
	first, second, two := strings.Cut(s, ":")
	if !two {
		second = first
	}
	l, errL := strconv.ParseUint(first, 10, 16)
	r, errR := strconv.ParseUint(second, 10, 16)
	if errL != nil || errR != nil || r == 0 {
		return 0, 0, fmt.Errorf("%q: write two ports, between 1 and 65535, as in 8080:80", s)
	}
	return uint16(l), uint16(r), nil
}

func (c *cli) forward(ctx context.Context, key *apiv1.Key, local, remote uint16) error {
	p := c.peer()
	if err := canForward(ctx, p, key, remote); err != nil {
		return err
	}
	listeners, err := listenLoopback(local)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, l := range listeners {
		c.say("%s forwards to port %d of %s", l.Addr(), remote, client.KeyOf(key))
		group.Go(func() error {
			<-ctx.Done()
			return l.Close()
		})
		group.Go(func() error { return c.accept(ctx, l, p, key, remote) })
	}
	if err := group.Wait(); err != nil && ctx.Err() == nil {
		return err
	}
	return nil
}

// canForward fails if the port leads to no pod.
func canForward(ctx context.Context, p *client.Client, key *apiv1.Key, port uint16) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := p.Forward(ctx)
	if err != nil {
		return err
	}
	defer stream.CloseResponse()
	if err := stream.Send(&apiv1.ForwardData{Key: key, Port: uint32(port), Close: true}); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if _, err := stream.Receive(); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// listenLoopback listens on both loopback addresses, or on 127.0.0.1 only if there is no IPv6.
func listenLoopback(port uint16) ([]net.Listener, error) {
	first, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(port))))
	if err != nil {
		return nil, fmt.Errorf("listen on port %d of this computer: %w", port, err)
	}
	_, chosen, err := net.SplitHostPort(first.Addr().String())
	if err != nil {
		return nil, fmt.Errorf("read the allocated port: %w", err)
	}
	listeners := []net.Listener{first}
	if second, err := net.Listen("tcp", net.JoinHostPort("::1", chosen)); err == nil {
		listeners = append(listeners, second)
	}
	return listeners, nil
}

// accept forwards each connection separately. A connection that fails doesn't affect the others.
func (c *cli) accept(ctx context.Context, l net.Listener, p *client.Client, key *apiv1.Key, port uint16) error {
	var group errgroup.Group
	defer group.Wait()
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		group.Go(func() error {
			if err := carry(ctx, conn, p, key, port); err != nil && ctx.Err() == nil {
				c.say("peer: connection from %s: %v", conn.RemoteAddr(), client.AsError(err))
			}
			return nil
		})
	}
}

// carry copies both ways until the pod closes the connection. When the local side has sent everything, carry
// tells the pod and still waits for its answer.
func carry(ctx context.Context, conn net.Conn, p *client.Client, key *apiv1.Key, port uint16) error {
	defer conn.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := p.Forward(ctx)
	if err != nil {
		return err
	}
	defer stream.CloseResponse()
	if err := stream.Send(&apiv1.ForwardData{Key: key, Port: uint32(port)}); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	go func() {
		send := func(b []byte) error { return stream.Send(&apiv1.ForwardData{Data: b}) }
		if _, err := io.Copy(apiv1.ChunkWriter(send), conn); err == nil {
			_ = stream.Send(&apiv1.ForwardData{Close: true}) // Receive returns the error
		}
	}()
	for {
		in, err := stream.Receive()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if _, err := conn.Write(in.GetData()); err != nil {
			return nil // the local side is gone
		}
	}
}
