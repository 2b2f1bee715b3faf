package oci

import (
	"context"
	"net"
	"os"
	"sync"
	"time"

	"github.com/containerd/ttrpc"
	"google.golang.org/protobuf/types/known/emptypb"

	"starling.dev/starling/internal/syncs"
)

// A shim that hangs reports no exits, and none of its containers can be stopped. So the peer kills a shared one, whose containers
// then restart. It asks the shims directly, because a containerd that is slow or down says nothing about them.

const (
	shimCheckEvery = 15 * time.Second
	shimPatience   = 30 * time.Second
	// shimSamples is how often a silent shim is inspected before it is killed. A pause of the whole machine counts only once.
	shimSamples = 30
)

// watch kills shared shims that hang, until stop is called. It checks one after the other, so the containers of one have time to
// restart before the next is killed.
func (g *shimGroups) watch(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		pingers := make([]shimPinger, len(g.names))
		for n, group := range g.names {
			pingers[n].socket = g.socket(group)
			defer pingers[n].close()
		}

		for syncs.Tick(ctx, g.checkEvery) {
			for n, group := range g.names {
				g.check(ctx, group, &pingers[n])
			}
		}
	})

	return func() {
		cancel()
		running.Wait()
	}
}

// check kills the shim of a group if it stays silent although it waits for nothing. An overloaded machine or a stalled disk
// silences all shims, and a kill would only end containers that still serve.
func (g *shimGroups) check(ctx context.Context, group string, pinger *shimPinger) {
	var pinging sync.WaitGroup
	defer pinging.Wait()
	silent, answered := context.WithCancel(ctx)
	defer answered()
	pinging.Go(func() {
		defer answered()
		pinger.ping(silent)
	})

	var suspect shim
	for range shimSamples {
		if !syncs.After(silent, g.patience/shimSamples) {
			return
		}
		s, ok := g.find(group)
		if !ok || s.isBusy() || (suspect != shim{} && s != suspect) {
			return
		}
		suspect = s
	}

	g.r.cfg.Logger.Warn("killing a containerd shim that hangs; its containers will restart", "pid", suspect.pid, "silent", g.patience)
	if err := suspect.kill(ctx, g.r.cfg); err != nil {
		g.r.cfg.Logger.Warn("can't kill a containerd shim", "pid", suspect.pid, "error", err)
	}
}

// shimPinger keeps its connection, because the shim of containerd 1.6 leaks a little memory for each.
type shimPinger struct {
	socket string
	file   os.FileInfo   // of the socket, at the last ping
	client *ttrpc.Client // nil without a connection
}

// ping returns when the shim has answered, or is gone.
func (p *shimPinger) ping(ctx context.Context) {
	if file, err := os.Stat(p.socket); err == nil && !os.SameFile(file, p.file) { // the old shim may still run
		p.file = file
		p.close()
	}
	if p.client != nil && p.answers(ctx) {
		return
	}

	// The group may have a new shim.
	if conn, err := new(net.Dialer).DialContext(ctx, "unix", p.socket); err == nil {
		p.client = ttrpc.NewClient(conn)
		p.answers(ctx)
	}
}

// answers makes a call that takes the lock which all of the shim's work needs. Without an answer, it closes the connection.
func (p *shimPinger) answers(ctx context.Context) bool {
	for _, service := range []string{"containerd.task.v2.Task", "containerd.task.v3.Task"} { // of containerd 1 and 2
		if ctx.Err() == nil && p.client.Call(ctx, service, "Connect", &emptypb.Empty{}, &emptypb.Empty{}) == nil {
			return true
		}
	}
	p.close()
	return false
}

func (p *shimPinger) close() {
	if p.client != nil {
		p.client.Close()
		p.client = nil
	}
}
