package sim

import (
	"context"
	"time"

	"starling.dev/starling/kinds/host"
)

// supply is something that a machine needs from elsewhere to start a pod.
type supply struct{ kind, name string }

// The kinds of supplies. Their names are an image's reference, a secret's key, and the name of a share's server.
const (
	supplyImage  = "image"
	supplyValues = "values"
	supplyShare  = "share"
)

// obtain returns an error if the machine can't get a supply. Only a test makes any of them scarce.
func (h *simHost) obtain(kind, name string) error {
	if h.m.w.hooks.obtain == nil {
		return nil
	}
	return h.m.w.hooks.obtain(h.m, supply{kind, name})
}

// Shares implements [host.Host]. Its shares have no files.
func (h *simHost) Shares() host.Shares { return hostShares{h} }

type hostShares struct{ h *simHost }

func (s hostShares) Mount(_ context.Context, podID string, share host.Share) error {
	if _, runs := s.h.pods[podID]; runs { // it has its mounts
		return nil
	}
	return s.h.obtain(supplyShare, share.Server)
}

func (hostShares) Dir(podID, id string) (string, error) { return "/shares/" + podID + "/" + id, nil }

func (hostShares) Prune(string, []string) error { return nil }

func (hostShares) Unblock(string, []string, time.Duration) (stop func()) { return func() {} }
