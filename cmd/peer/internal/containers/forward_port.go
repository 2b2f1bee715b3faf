package containers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sync/errgroup"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// forwardedPort is a local port. Number 0 picks a free one.
type forwardedPort struct {
	Peer   *client.Client
	Number uint16
	Say    func(format string, args ...any)
}

// ToPod forwards each connection to a port of a pod, a deployment or a service, until ctx ends.
func (p forwardedPort) ToPod(ctx context.Context, key *apiv1.Key, remote uint16) error {
	if err := canForward(ctx, p.Peer, key, remote); err != nil {
		return err
	}
	var conns sync.WaitGroup
	defer conns.Wait()
	return p.serve(ctx, fmt.Sprintf("port %d of %s", remote, client.KeyOf(key)), func(ctx context.Context, l net.Listener) error {
		for {
			conn, err := l.Accept()
			if err != nil {
				return err
			}
			conns.Go(func() {
				if err := carry(ctx, conn, p.Peer, key, remote); err != nil && ctx.Err() == nil {
					p.Say("peer: connection from %s: %v", conn.RemoteAddr(), client.AsError(err))
				}
			})
		}
	})
}

// ToRegistry forwards requests to the peer's registry, until ctx ends.
func (p forwardedPort) ToRegistry(ctx context.Context) error {
	if runtime.GOOS != "linux" {
		return errors.New("`peer forward registry` runs on Linux only, where it can tell which user connects; " +
			"use `peer deploy` or `peer image load`")
	}
	if _, err := p.Peer.Machines(ctx, &apiv1.MachinesRequest{}); err != nil {
		return err
	}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "peer"})
	proxy.Transport = p.Peer
	mux := http.NewServeMux()
	mux.HandleFunc("/v2/", func(w http.ResponseWriter, r *http.Request) {
		if !trusted(r) {
			http.Error(w, "only the user who runs `peer forward` may use this registry, as localhost", http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	})
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	defer server.Close()
	return p.serve(ctx, "the registry; an image that you push as /NAME:TAG is localhost/NAME:TAG in specs",
		func(_ context.Context, l net.Listener) error { return server.Serve(l) })
}

// trusted reports whether a request comes from this user or root, and not from a web page. A push decides which
// programs the cluster runs.
func trusted(r *http.Request) bool {
	host := (&url.URL{Host: r.Host}).Hostname()
	from, err := net.ResolveTCPAddr("tcp", r.RemoteAddr)
	if err != nil || r.Header.Get("Origin") != "" || host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return false
	}
	to := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	socket, err := netlink.SocketGet(from, to)
	if err != nil || !socket.ID.Source.Equal(from.IP) || !socket.ID.Destination.Equal(to.IP) { // SocketGet compares only ports
		return false
	}
	// A closed socket has no inode, and seems to be root's.
	return socket.INode != 0 && slices.Contains([]string{"0", fmt.Sprint(os.Getuid()), os.Getenv("SUDO_UID")}, fmt.Sprint(socket.UID))
}

// serve calls accept for each loopback address.
func (p forwardedPort) serve(ctx context.Context, target string, accept func(context.Context, net.Listener) error) error {
	listeners, err := listenLoopback(p.Number)
	if err != nil {
		return err
	}
	group, running := errgroup.WithContext(ctx)
	for _, l := range listeners {
		p.Say("%s forwards to %s", l.Addr(), target)
		context.AfterFunc(running, func() { l.Close() })
		group.Go(func() error { return accept(running, l) })
	}
	if err := group.Wait(); ctx.Err() == nil {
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
	} else if errors.Is(err, syscall.EADDRINUSE) { // clients of localhost would reach the other program
		first.Close()
		if port == 0 {
			return listenLoopback(0)
		}
		return nil, fmt.Errorf("listen on port %d of this computer: %w", port, err)
	}
	return listeners, nil
}

// carry copies both ways until the pod closes the connection. When the local side has sent everything, carry
// tells the pod and still waits for its answer.
// One end is a stream of messages, which netutil.Splice can't join.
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
