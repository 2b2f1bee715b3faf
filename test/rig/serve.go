package rig

import (
	"context"
	"fmt"
	"net"
	"net/netip"

	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
)

// Serve serves the API on a Unix socket, like a peer. Call Start first.
func (r *Rig) Serve(socket string) error {
	s, err := server.New(server.Config{
		Driver: r.Driver, Runtime: nothing{}, Network: nothing{}, Members: nothing{}, Key: KeyOf(r.name),
		Addresses: func(context.Context) ([]string, error) { return nil, nil }, Programs: r.programs, Logger: r.cfg.Logger,
	})
	if err != nil {
		return err
	}
	l, err := net.Listen("unix", socket)
	if err != nil {
		return fmt.Errorf("listen for commands: %w", err)
	}
	r.Go(func(ctx context.Context) error { return server.Serve(ctx, l, s.Handler()) })
	return nil
}

// Listen opens the rig's streams on loopback, and accepts newcomers there. It finds other machines in book, and
// adds the rig to it.
func (r *Rig) Listen(book map[crdt.MachineID]*gossip.Transport) (*gossip.Transport, error) {
	t, err := gossip.NewTransport(gossip.TransportConfig{
		Key: KeyOf(r.name), Trust: r.verifier, Bind: netip.MustParseAddrPort("127.0.0.1:0"),
		Lookup: func(id crdt.MachineID) []string { return addressOf(book, id) }, Join: r.sponsor(book).Serve,
		Handler: func(from crdt.MachineID, frame []byte) { r.Driver.Receive(context.Background(), from, frame) },
		OnPeer: func(id crdt.MachineID, up bool) {
			r.Driver.Post(context.Background(), peer.Membership{Machine: id, Alive: up})
			r.Driver.Post(context.Background(), peer.Connection{Machine: id, Up: up})
		},
		Log: r.cfg.Logger,
	})
	if err != nil {
		return nil, err
	}
	r.send = t.Send
	book[MachineID(r.name)] = t
	return t, t.Listen()
}

// nothing stands for the containers, the network and the members that a rig lacks. No benchmark calls them.
type nothing struct {
	server.Runtime
	server.Network
	server.Members
}
