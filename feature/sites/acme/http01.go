package acme

import (
	"context"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
)

// httpSolver makes all machines answer challenges on port 80.
type httpSolver struct {
	Client
	secret api.Key
}

// spreadTime bounds the wait for the machines. The authority may never ask one that doesn't answer.
const spreadTime = 10 * time.Second

func (httpSolver) challengeType() string { return protocol.ChallengeTypeHTTP01 }

func (s httpSolver) present(ctx context.Context, challenges []protocol.Challenge) ([]error, error) {
	c, failed := challenges[0], make([]error, len(challenges)) // one thumbprint answers them all
	thumbprint := strings.TrimPrefix(c.KeyAuthorization, c.Token+".")
	if old, _ := s.Secrets.Get(ctx, s.secret, host.ValueThumbprint); old == thumbprint {
		return failed, nil
	}
	if err := s.Secrets.Set(ctx, s.secret, map[string]string{host.ValueThumbprint: thumbprint}); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, spreadTime)
	defer cancel()
	syncs.Each(s.Servers(), syncs.All, func(server netip.AddrPort) {
		for !answers(ctx, server, c) && syncs.After(ctx, 100*time.Millisecond) {
		}
	})

	return failed, nil
}

// cleanUp leaves the thumbprint until all hosts are validated, so that retries need not wait for the machines.
func (httpSolver) cleanUp(context.Context) error { return nil }

// answers reports whether a server has the answer to a challenge.
func answers(ctx context.Context, server netip.AddrPort, c protocol.Challenge) bool {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+server.String()+c.HTTP01ResourcePath(), nil)
	if err != nil {
		return false
	}
	r.Host = c.Identifier.Value
	answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10)) // a part doesn't match
	return string(body) == c.KeyAuthorization
}
