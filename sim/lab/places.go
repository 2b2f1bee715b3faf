package lab

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"path/filepath"

	"starling.dev/starling/netstack/linux/lan"
)

// DefaultPlaces is a layout of one rented machine and two homes with one machine each.
const DefaultPlaces = lan.DefaultPlaces

// DelayCommand is the subcommand of `peer lab` that calls [Lab.RunDelay].
const DelayCommand = "run-delay"

// Place returns the name of machine n's place, such as "home2". It is empty in a lab without places.
func (l *Lab) Place(n int) string { return l.lan.Place(n) }

// Public returns the address that other places see as the source of machine n's packets.
func (l *Lab) Public(n int) (netip.Addr, error) { return l.lan.Public(n) }

// Forget makes the router of machine n's home forget its mappings. New mappings get other ports.
func (l *Lab) Forget(n int) error { return l.lan.Forget(n) }

// Renumber gives machine n's home another public address, and returns it.
func (l *Lab) Renumber(n int) (netip.Addr, error) { return l.lan.Renumber(n) }

// RunDelay delays the packets between places until ctx ends. Where the kernel can't, Up starts a process that calls it.
func (l *Lab) RunDelay(ctx context.Context) error { return l.lan.RunDelay(ctx) }

// delayer returns the process that delays packets.
func (l *Lab) delayer() process {
	return process{
		name:    "the delay of lab " + l.cfg.Name,
		pidFile: filepath.Join(l.dir(), "delay.pid"),
		log:     filepath.Join(l.dir(), "delay.log"),
		mark:    DelayCommand + "\x00--name=" + l.cfg.Name + "\x00",
	}
}

// connect creates the missing parts of the lab's network.
func (l *Lab) connect(ctx context.Context) error {
	if l.state.Places == "" {
		l.cfg.Progress("LAN of %d machines", l.state.Nodes)
		return l.lan.Up(ctx)
	}
	if l.state.Network != "" && l.state.Network != "routed" {
		return fmt.Errorf("pods cross places only in tunnels, which --network %s does not use; leave it out", l.state.Network)
	}

	l.cfg.Progress("places %s, with round trips of %s between them", l.state.Places, l.state.Delay)
	if err := l.lan.Up(ctx); err != nil {
		return err
	}
	needed, err := l.lan.NeedsDelay()
	if err != nil || !needed {
		return err
	}
	return l.startDelay(ctx)
}

// startDelay starts the process that delays packets, unless it runs, and waits until it passes them.
func (l *Lab) startDelay(ctx context.Context) error {
	p := l.delayer()
	if _, running := p.running(); !running {
		if err := l.save(); err != nil { // the process reads the lab's file
			return err
		}
		cmd := exec.Command(l.cfg.Program, "lab", DelayCommand, "--name="+l.cfg.Name)
		if err := p.start(cmd, cmd.Start); err != nil {
			return err
		}
	}
	if err := l.lan.AwaitDelay(ctx); err != nil {
		return fmt.Errorf("%s did not start: %w; see %s", p.name, err, p.log)
	}
	return nil
}
