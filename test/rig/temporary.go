package rig

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
)

// Temporary starts a cluster of one rig in a temporary directory, and returns its socket. Call stop to remove it.
// It serves Example functions, which have no testing.T, so it panics on an error.
func Temporary() (socket string, stop func()) {
	must := func(err error) {
		if err != nil {
			panic(err)
		}
	}

	dir, err := os.MkdirTemp("", "rig")
	must(err)
	r, err := Open(Config{Dir: filepath.Join(dir, "data"), Machine: 1, Machines: 1, Logger: slog.New(slog.DiscardHandler)})
	must(err)

	r.Start()
	must(r.AtRest(context.Background()))
	socket = filepath.Join(dir, "peer.sock")
	must(r.Serve(socket))

	return socket, func() { must(errors.Join(r.Close(), os.RemoveAll(dir))) }
}
