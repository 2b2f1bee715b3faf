//go:build system

package oci

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/api"
)

func certificateOf(s *httptest.Server) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

// notLoopback returns another name for a loopback port. It leads to the same port, but gets TLS and proxies by default.
func notLoopback(host string) string { return strings.Replace(host, "127.0.0.1", "0.0.0.0", 1) }

func TestARegistryWithPlainHTTP(t *testing.T) {
	p, m := newPuller(t), newRemoteRegistry(t)
	host := notLoopback(m.start(t))

	p.fails(host+"/app:1", api.RegistryUntrusted, "speaks plain HTTP", "config/registries the file "+host+"/url with the line http://"+host)
	p.settings.Store(host+"/url", "http://"+host+"\n")
	p.pulls(host+"/app:1", m.digest)
}

func TestARegistryWithAPrivateAuthority(t *testing.T) {
	p, m := newPuller(t), newRemoteRegistry(t)
	s := m.serve(t)
	s.StartTLS()
	host := s.Listener.Addr().String()
	p.settings.Store(host+"/url", s.URL)

	p.settings.Store("other.example/ca.crt", certificateOf(s))
	p.fails(host+"/app:1", api.RegistryUntrusted, "Acme Co", "the file "+host+"/ca.crt")
	p.settings.Store(host+"/ca.crt", "text")
	p.fails(host+"/app:1", api.Invalid, "holds no certificate")
	p.settings.Store(host+"/ca.crt", certificateOf(s))
	p.pulls(host+"/app:1", m.digest)
}

func TestMirrorsComeFirstAndGetOnlyTheirOwnLogin(t *testing.T) {
	p, origin, mirror := newPuller(t), newRemoteRegistry(t), newRemoteRegistry(t)
	host, mirrorHost := origin.start(t), mirror.start(t)
	broken := httptest.NewServer(http.NotFoundHandler())
	defer broken.Close()
	mirror.misbehave(func(w http.ResponseWriter, r *http.Request) bool {
		r.URL.Path = strings.Replace(r.URL.Path, "/v2/project/", "/v2/", 1)
		user, _, _ := r.BasicAuth()
		if user == "origin" {
			t.Error("the mirror got the registry's login")
		}
		if user != "mirror" {
			w.Header().Set("WWW-Authenticate", `Basic realm="mirror"`)
			w.WriteHeader(http.StatusUnauthorized)
		}
		return user != "mirror"
	})
	p.logins.Store(host, "origin:secret")
	p.settings.Store(host+"/mirrors", broken.URL+"\nhttp://"+mirrorHost+"/project\n")

	p.fails(host+"/missing:1", api.ImageNotFound, "registry "+host+" has no image", "peer secret set registries "+mirrorHost)
	p.pulls(host+"/app@"+origin.digest, origin.digest)

	before, _ := origin.counts()
	p.logins.Store(mirrorHost, "mirror:secret")
	p.pulls(host+"/app:1", mirror.digest)
	if after, _ := origin.counts(); after != before {
		t.Error("the registry was asked although a mirror has the image")
	}
}

// startProxy serves a proxy that needs a login, and leads all requests to one host. It counts those that it passes on.
func startProxy(t *testing.T, to string, passed *atomic.Int64) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Header.Get("Proxy-Authorization") {
		case "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:p@ss")):
		case "":
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		default: // as tinyproxy does
			w.WriteHeader(http.StatusUnauthorized)
			return
		}

		passed.Add(1)
		if r.Method != http.MethodConnect {
			(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Host = to }}).ServeHTTP(w, r)
			return
		}

		far, err := net.Dial("tcp", to)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer far.Close()
		near, _, _ := w.(http.Hijacker).Hijack()
		defer near.Close()
		io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
		go io.Copy(near, far)
		io.Copy(far, near)
	}))
	t.Cleanup(s.Close)

	return s.Listener.Addr().String()
}

func TestARegistryBehindAProxy(t *testing.T) {
	p, secure, plain := newPuller(t), newRemoteRegistry(t), newRemoteRegistry(t)
	s := secure.serve(t)
	s.TLS = selfSigned(t, "0.0.0.0")
	s.StartTLS()
	secureHost, plainHost := s.Listener.Addr().String(), plain.start(t)
	var tunnels, requests atomic.Int64
	tunnel, forward := startProxy(t, secureHost, &tunnels), startProxy(t, plainHost, &requests)
	secureHost, plainHost = notLoopback(secureHost), notLoopback(plainHost)

	p.settings.Store("ca.crt", certificateOf(s))
	p.settings.Store(plainHost+"/url", "http://"+plainHost)
	p.settings.Store("HTTPS_PROXY", "http://"+tunnel)
	p.settings.Store("http_proxy", forward)
	p.fails(secureHost+"/app:1", api.Unauthorized, "peer secret set registries "+tunnel)
	p.fails(plainHost+"/app:1", api.Unauthorized, "peer secret set registries "+forward)

	p.logins.Store(tunnel, "ann:wrong")
	p.logins.Store(forward, "ann:wrong")
	p.fails(secureHost+"/app:1", api.Unauthorized, "peer secret set registries "+tunnel)
	p.fails(plainHost+"/app:1", api.Unauthorized, "proxy "+forward)

	p.logins.Store(tunnel, "ann:p@ss")
	p.logins.Store(forward, "ann:p@ss")
	p.pulls(secureHost+"/app:1", secure.digest)
	p.pulls(plainHost+"/app:1", plain.digest)
	if tunnels.Load() == 0 || requests.Load() == 0 {
		t.Errorf("the proxies passed on %d tunnels and %d requests", tunnels.Load(), requests.Load())
	}

	tunnels.Store(0)
	p.settings.Store("NO_PROXY", "0.0.0.0")
	p.fails(secureHost+"/missing:1", api.ImageNotFound)
	if tunnels.Load() > 0 {
		t.Error("NO_PROXY was ignored")
	}
}

// selfSigned returns the configuration of a server with its own certificate for an IP address.
func selfSigned(t *testing.T, address string) *tls.Config {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{IPAddresses: []net.IP{net.ParseIP(address)}, NotAfter: time.Now().Add(time.Hour)}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}

	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{raw}, PrivateKey: private}}}
}
