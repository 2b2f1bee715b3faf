package imagestore

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/containerd/containerd/v2/core/remotes/docker"
	remoteerrors "github.com/containerd/containerd/v2/core/remotes/errors"
	"github.com/containerd/errdefs"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// resolveError explains why a registry did not resolve the image.
func (e *endpoint) resolveError(ref imageRef, err error) error {
	if errdefs.IsNotFound(err) {
		return NewFault(api.ImageNotFound, err, "image %s was not found; registry %s has no image with that name and tag", ref.given, e.name)
	}

	// Registries with tokens give the same answer for a repository that doesn't exist and for a private one.
	anonymous := e.login() == login{}
	switch {
	case refused(err) && anonymous && e.tokens.Load():
		return NewFault(api.ImageNotFound, err, "image %s was not found; registry %s has no such public image; "+
			"check the name, or if the image is private, %s", ref.given, e.name, loginCommand(e.address.Host))
	case refused(err) && e.tokenRefused.Load():
		return NewFault(api.ImageNotFound, err, "image %s was not found; registry %s has no such image that user %s may pull; "+
			"check the name, and the user's rights", ref.given, e.name, e.login().user)
	}

	return e.pullError(ref, err)
}

// pullError explains why a registry did not deliver the image.
func (e *endpoint) pullError(ref imageRef, err error) error {
	if step, ok := errors.AsType[*lifecycle.Error](err); ok {
		return step
	}
	if limit, ok := errors.AsType[*limited](err); ok {
		return e.limitError(ref, limit)
	}
	if untrusted := e.trustError(err); untrusted != nil {
		return untrusted
	}

	status := statusOf(err)
	network := status != 0 || brokenConnection(err)
	switch {
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("pull image %s: %w", ref.given, err)
	case refused(err):
		return NewFault(api.Unauthorized, err, "registry %s refuses image %s: %s", e.name, ref.given, e.loginAdvice())
	case status != 0 && status != http.StatusRequestTimeout && status < http.StatusInternalServerError, errdefs.IsNotFound(err):
		return NewFault(api.ImageNotFound, err, "registry %s did not return image %s: %s", e.name, ref.given, withoutQueries(err))
	case network && strings.HasPrefix(ref.domain, localDomain+":"):
		return NewFault(api.RegistryUnreachable, err,
			"can't reach registry %s on the pod's machine; an image that was pushed through `peer forward registry` has the name %s",
			ref.domain, localDomain+strings.TrimPrefix(ref.given, ref.domain))
	case network: // without its cause, whose deadline would count as the step's own
		return NewFault(api.RegistryUnreachable, nil, "can't reach registry %s for image %s: %s", e.name, ref.given, withoutQueries(err))
	}

	return fmt.Errorf("pull image %s: %w", ref.given, err)
}

// linkQuery matches a URL with a query, and captures the part before the query.
var linkQuery = regexp.MustCompile(`(https?://[^\s"?]+)\?[^\s"]*[^\s":]`)

// withoutQueries returns an error's text without the queries of its URLs. A signed link would give access to a private layer.
func withoutQueries(err error) string { return linkQuery.ReplaceAllString(err.Error(), "$1") }

// loginAdvice explains why a registry refused, and where to change the credentials.
func (e *endpoint) loginAdvice() string {
	advice := e.ownLoginAdvice()

	// Some proxies answer a wrong login like a registry. Without TLS, nothing shows who has answered.
	proxy := e.plainProxy(&http.Request{URL: e.address})
	if proxy != nil && proxy.User != nil {
		advice += fmt.Sprintf("; or else proxy %s rejects its own login", proxy.Host)
	}

	return advice
}

func (e *endpoint) ownLoginAdvice() string {
	switch l := e.login(); {
	case l.err != nil:
		return l.err.Error()
	case l.user == "":
		return "it needs credentials; " + loginCommand(e.address.Host)
	}

	return "it rejects the credentials in secret/" + LoginSecret + ", or their user has no access to the image"
}

// limitError explains a demand to wait, and makes the step obey it.
func (e *endpoint) limitError(ref imageRef, limit *limited) error {
	advice := "use a mirror"
	if e.login().user == "" {
		advice = "use a mirror, or log in: " + loginCommand(e.address.Host)
	}

	err := NewFault(api.RateLimited, nil, "registry %s refuses image %s because of too many requests; %s", e.name, ref.given, advice)
	if limit.status != http.StatusTooManyRequests {
		err = NewFault(api.RegistryUnreachable, nil, "registry %s is unavailable, and asks to wait for image %s", e.name, ref.given)
	}

	return &lifecycle.Backoff{Err: err, After: time.Until(limit.until)}
}

// trustError explains why no TLS connection could be trusted. It returns nil for other failures.
func (e *endpoint) trustError(err error) error {
	if errors.Is(err, http.ErrSchemeMismatch) {
		return NewFault(api.RegistryUntrusted, err,
			"registry %s speaks plain HTTP; to allow that, give config/%s the file %[1]s/%[3]s with the line http://%[4]s",
			e.name, SettingsConfig, fileURL, e.address.Host)
	}

	invalid, ok := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case !ok:
		return nil
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return NewFault(api.RegistryUntrusted, err,
			"the certificate of registry %s is signed by %q, which is unknown; to trust it, give config/%s its certificate as the file %[1]s/%[4]s",
			e.name, invalid.UnverifiedCertificates[0].Issuer, SettingsConfig, fileCA)
	}

	return NewFault(api.RegistryUntrusted, err, "the certificate of registry %s is invalid: %v", e.name, invalid.Err)
}

// proxyError explains why a proxy did not connect to a host. It returns nil if it did.
func proxyError(proxy *url.URL, host string, answer *http.Response) error {
	switch answer.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusProxyAuthRequired, http.StatusUnauthorized:
		return NewFault(api.Unauthorized, nil, "proxy %s needs a valid login; %s", proxy.Host, loginCommand(proxy.Host))
	}

	return NewFault(api.RegistryUnreachable, nil, "proxy %s does not connect to %s: %s", proxy.Host, host, answer.Status)
}

// plainProxy returns the proxy that answers a request without TLS, or nil.
func (e *endpoint) plainProxy(r *http.Request) *url.URL {
	if r.URL.Scheme != "http" || e.transport.Proxy == nil {
		return nil
	}
	proxy, _ := e.transport.Proxy(r) // an error fails the request itself

	return proxy
}

// otherRefusal explains a refusal that comes from a proxy, or from a server to which the registry redirects. No login for the
// registry would help. It returns nil for other answers.
func (e *endpoint) otherRefusal(r *http.Request, answer *http.Response) error {
	switch answer.StatusCode {
	case http.StatusProxyAuthRequired:
		if proxy := e.plainProxy(r); proxy != nil {
			return proxyError(proxy, r.URL.Host, answer)
		}
	case http.StatusForbidden:
		// Another registry would have asked for a login first.
		if r.Response != nil && r.URL.Host != e.address.Host && r.Header.Get("Authorization") == "" {
			return NewFault(api.RegistryUnreachable, nil,
				"registry %s redirects to %s, which answers %s; check that firewalls and proxies allow it", e.name, r.URL.Host, answer.Status)
		}
	}

	return nil
}

// statusOf returns the HTTP status that an error reports, or 0.
func statusOf(err error) int {
	status, _ := errors.AsType[remoteerrors.ErrUnexpectedStatus](err)

	return status.StatusCode
}

// refused reports whether a registry has denied access.
func refused(err error) bool {
	status := statusOf(err)

	return errors.Is(err, docker.ErrInvalidAuthorization) || status == http.StatusUnauthorized || status == http.StatusForbidden
}

// brokenConnection reports whether the network failed, or a server stopped sending.
func brokenConnection(err error) bool {
	return errors.As(err, new(net.Error)) || errors.Is(err, errStalled) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}
