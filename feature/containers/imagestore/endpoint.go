package imagestore

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/containerd/v2/core/remotes"
	"github.com/containerd/containerd/v2/core/remotes/docker"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// endpoint is a registry, or a mirror of it, during one pull.
type endpoint struct {
	remotes.Resolver
	store *Store
	// name is how messages call it: the domain of the reference, or the host of a mirror.
	name       string
	address    *url.URL
	repository string
	transport  *http.Transport
	// login returns the login for the endpoint's own host. It is read once, at the first request.
	login func() login
	// unusable is a fault of the settings. It fails each request, but not a pull that needs none.
	unusable error

	// tokens is set once the registry has asked for a token, and tokenRefused once it has refused a request with one.
	tokens, tokenRefused atomic.Bool
}

// login is the outcome of looking for a login. The user is empty if there is none.
type login struct {
	user string
	err  error
}

// tryEndpoints calls use with each mirror of an image's registry, and then with the registry, until a call succeeds.
func (s *Store) tryEndpoints(ctx context.Context, ref imageRef, use func(*endpoint) error) error {
	var failures []error
	for _, e := range s.endpoints(ctx, ref) {
		err := use(e)
		e.transport.CloseIdleConnections()

		step, _ := errors.AsType[*lifecycle.Error](err)
		if err == nil || ctx.Err() != nil || (step != nil && (step.Code == api.ImagePlatform || step.Code == api.TooLarge)) {
			return err
		}
		failures = append(failures, err)
	}

	return joinFailures(failures)
}

// joinFailures returns the failure of a registry, which is the last one, and adds the words of its mirrors.
func joinFailures(failures []error) error {
	mirrors, last := failures[:len(failures)-1], failures[len(failures)-1]
	if len(mirrors) == 0 {
		return last
	}

	code, message := api.StepFailed, last.Error()
	if step, ok := errors.AsType[*lifecycle.Error](last); ok {
		code = step.Code
	}
	for _, err := range mirrors {
		message += fmt.Sprintf("; a mirror failed too: %v", err)
	}

	// The registry's Retry-After doesn't hold up the next attempt, in which a mirror may deliver.
	return NewFault(code, nil, "%s", message)
}

// endpoints returns the mirrors of an image's registry, and as the last one the registry.
func (s *Store) endpoints(ctx context.Context, ref imageRef) []*endpoint {
	var cfg settings
	var addresses []*url.URL
	var err error
	if s.cfg.Settings != nil && !ref.local() {
		cfg, err = s.cfg.Settings(ctx)
	}
	if err == nil {
		addresses, err = cfg.addresses(ref.domain, s.cfg.PlainHTTP)
	}
	if err != nil {
		e := s.newEndpoint(ctx, ref, defaultAddress(ref.domain, nil))
		e.unusable = err
		return []*endpoint{e}
	}

	var list []*endpoint
	for _, address := range addresses {
		e := s.newEndpoint(ctx, ref, address)
		e.unusable = e.configure(ctx, cfg)
		list = append(list, e)
	}

	return list
}

func (s *Store) newEndpoint(ctx context.Context, ref imageRef, address *url.URL) *endpoint {
	e := &endpoint{store: s, name: address.Host, address: address, repository: ref.repository}
	if address.Host == dockerHubAPI {
		e.name = dockerHub
	}
	e.login = sync.OnceValue(func() (l login) {
		l.user, _, l.err = s.cfg.credentials(ctx, address.Host)
		return l
	})
	e.transport = &http.Transport{
		DialContext:           (&net.Dialer{Timeout: 10 * time.Second}).DialContext,
		TLSHandshakeTimeout:   10 * time.Second,
		ResponseHeaderTimeout: stalled,
		IdleConnTimeout:       stalled,
	}

	client := &http.Client{Transport: e}
	credentials := func(host string) (string, string, error) { return s.cfg.credentials(ctx, host) }
	host := docker.RegistryHost{
		Client: client, Scheme: address.Scheme, Host: address.Host, Path: address.Path,
		Authorizer:   docker.NewDockerAuthorizer(docker.WithAuthClient(client), docker.WithAuthCreds(credentials)),
		Capabilities: docker.HostCapabilityPull | docker.HostCapabilityResolve,
	}
	e.Resolver = docker.NewResolver(docker.ResolverOptions{
		Hosts: func(string) ([]docker.RegistryHost, error) { return []docker.RegistryHost{host}, nil },
	})

	return e
}

// configure sets the trusted certificates and the proxy.
func (e *endpoint) configure(ctx context.Context, cfg settings) error {
	if err := cfg.checkFiles(e.address.Host); err != nil {
		return err
	}

	roots, err := cfg.roots(e.address.Host)
	if err != nil {
		return err
	}
	e.transport.TLSClientConfig = &tls.Config{RootCAs: roots}

	e.transport.Proxy, err = cfg.proxy(ctx, e.store.cfg.Sources)
	if err != nil {
		return err
	}
	e.transport.OnProxyConnectResponse = func(_ context.Context, proxy *url.URL, r *http.Request, answer *http.Response) error {
		return proxyError(proxy, r.Host, answer)
	}

	return nil
}

// RoundTrip makes a request to the registry, to its token service or to a server that it redirects to. It keeps the
// registry's rate limit, and fails a request that stalls.
func (e *endpoint) RoundTrip(r *http.Request) (*http.Response, error) {
	if e.unusable != nil {
		return nil, e.unusable
	}

	quota := quota{host: e.address.Host, repository: e.repository, user: e.login().user}
	if err := e.store.limits.check(quota, time.Now()); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithCancelCause(r.Context())
	answer, err := e.transport.RoundTrip(r.WithContext(ctx))
	if err != nil {
		cancel(nil)
		return nil, err
	}
	answer.Body = &watchedBody{ReadCloser: answer.Body, ctx: ctx, cancel: cancel, arrived: e.store.progress.report}

	// As an error, the refusal ends the attempt. The library would repeat the request at once.
	if err := cmp.Or(e.store.limits.note(quota, answer, time.Now()), e.otherRefusal(r, answer)); err != nil {
		return nil, errors.Join(err, answer.Body.Close())
	}

	if answer.StatusCode == http.StatusUnauthorized || answer.StatusCode == http.StatusForbidden {
		if isBearer(answer.Header.Get("WWW-Authenticate")) {
			e.tokens.Store(true)
		}
		if isBearer(r.Header.Get("Authorization")) {
			e.tokenRefused.Store(true)
		}
	}

	return answer, nil
}

func isBearer(header string) bool { return strings.HasPrefix(strings.ToLower(header), "bearer ") }

// errStalled means that a server has stopped sending.
var errStalled = errors.New("the transfer has stalled")

// watchedBody is the body of an answer. It reports progress, and fails a read that gets nothing for too long.
type watchedBody struct {
	io.ReadCloser
	ctx     context.Context
	cancel  context.CancelCauseFunc // ends the request
	arrived func()
}

// Read implements io.Reader.
func (b *watchedBody) Read(p []byte) (int, error) {
	watchdog := time.AfterFunc(stalled, func() { b.cancel(errStalled) })
	n, err := b.ReadCloser.Read(p)
	watchdog.Stop()

	if n > 0 {
		b.arrived()
	}
	if err != nil && errors.Is(context.Cause(b.ctx), errStalled) {
		err = errStalled
	}

	return n, err
}

// Close implements io.Closer.
func (b *watchedBody) Close() error {
	defer b.cancel(nil)

	return b.ReadCloser.Close()
}
