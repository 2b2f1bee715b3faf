package imagestore

import (
	"cmp"
	"context"
	"crypto/x509"
	"maps"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/containerd/containerd/v2/core/remotes/docker"
	"golang.org/x/net/http/httpproxy"

	"starling.dev/starling/api"
)

// SettingsConfig is the config that says how all machines reach registries.
const SettingsConfig = "registries"

// The files that the config may have for a host, as HOST/FILE.
const (
	fileURL     = "url"     // replaces the registry's own address
	fileMirrors = "mirrors" // addresses that are tried first
	fileCA      = "ca.crt"  // more root certificates; without a host, for all hosts
)

// settings holds the values and files of [SettingsConfig], by name.
type settings map[string]string

func invalidSetting(name, problem string) error {
	return NewFault(api.Invalid, nil, "%s of config/%s %s", name, SettingsConfig, problem)
}

// file returns a file of a host, and its name. Both are empty if there is none.
func (s settings) file(host, file string) (name, content string) {
	for _, alias := range namesOf(host) {
		if content, ok := s[alias+"/"+file]; ok {
			return alias + "/" + file, content
		}
	}

	return "", ""
}

// checkFiles returns an error if a host has a file without a meaning, which is probably misspelt.
func (s settings) checkFiles(host string) error {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		dir, file, ok := strings.Cut(name, "/")
		if ok && slices.Contains(namesOf(host), dir) && !slices.Contains([]string{fileURL, fileMirrors, fileCA}, file) {
			return invalidSetting(name, "is unknown; a host can have the files url, mirrors and ca.crt")
		}
	}

	return nil
}

// addresses returns the base URLs of a registry's mirrors, and as the last one its own.
func (s settings) addresses(domain string, plainHTTP []string) ([]*url.URL, error) {
	if err := s.checkFiles(domain); err != nil {
		return nil, err
	}

	mirrors, err := parseAddresses(s.file(domain, fileMirrors))
	if err != nil {
		return nil, err
	}

	name, content := s.file(domain, fileURL)
	own, err := parseAddresses(name, content)
	switch {
	case err != nil:
		return nil, err
	case name == "":
		return append(mirrors, defaultAddress(domain, plainHTTP)), nil
	case len(own) != 1:
		return nil, invalidSetting(name, "must hold one address, such as http://"+domain)
	}

	return append(mirrors, own...), nil
}

// parseAddresses reads a list of URLs. A path is a prefix of the repositories, as a project of Harbor is, unless it
// has the protocol's /v2 in it.
func parseAddresses(name, content string) (list []*url.URL, err error) {
	for _, word := range strings.Fields(content) {
		u, err := url.Parse(word)
		switch {
		case err != nil || u.Hostname() == "" || (u.Scheme != "http" && u.Scheme != "https"):
			return nil, invalidSetting(name, "must hold addresses that begin with https:// or http://, one on each line")
		case u.User != nil:
			return nil, invalidSetting(name, "must not hold a login; "+loginCommand(u.Host))
		}

		if !slices.Contains(strings.Split(u.Path, "/"), "v2") {
			u.Path = "/v2/" + u.Path
		}
		list = append(list, &url.URL{Scheme: u.Scheme, Host: u.Host, Path: path.Clean(u.Path)})
	}

	return list, nil
}

// defaultAddress returns the base URL of a registry without settings.
func defaultAddress(domain string, plainHTTP []string) *url.URL {
	address := &url.URL{Scheme: "https", Host: domain, Path: "/v2"}
	if domain == dockerHub {
		address.Host = dockerHubAPI
	}

	name, _, err := net.SplitHostPort(domain)
	if err != nil {
		name = domain
	}
	loopback, _ := docker.MatchLocalhost(domain) // an invalid host fails when it is dialled
	if loopback || slices.Contains(plainHTTP, domain) || slices.Contains(plainHTTP, name) {
		address.Scheme = "http"
	}

	return address
}

// roots returns the certificates that are trusted for a host: the system's, and those of the config. If the config has none, it
// returns nil, so that the system's are read only when a connection needs them.
func (s settings) roots(host string) (*x509.CertPool, error) {
	own, _ := s.file(host, fileCA)
	_, hasOwn := s[own]
	if _, hasCommon := s[fileCA]; !hasOwn && !hasCommon {
		return nil, nil
	}

	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}

	for _, name := range []string{fileCA, own} {
		if content, ok := s[name]; ok && !pool.AppendCertsFromPEM([]byte(content)) {
			return nil, invalidSetting(name, "holds no certificate in PEM format")
		}
	}

	return pool, nil
}

// proxy returns the function that chooses the proxy of a request. The config's values take precedence over the
// peer's environment. The login of a proxy is stored like that of a registry.
func (s settings) proxy(ctx context.Context, logins Sources) (func(*http.Request) (*url.URL, error), error) {
	cfg, err := s.proxyConfig()
	if err != nil {
		return nil, err
	}

	choose := cfg.ProxyFunc()

	return func(r *http.Request) (*url.URL, error) {
		proxy, err := choose(r.URL)
		if proxy == nil || proxy.User != nil {
			return proxy, err
		}

		user, password, err := logins.credentials(ctx, proxy.Host)
		if user == "" {
			return proxy, err
		}

		return &url.URL{Scheme: proxy.Scheme, Host: proxy.Host, User: url.UserPassword(user, password)}, nil
	}, nil
}

func (s settings) proxyConfig() (*httpproxy.Config, error) {
	cfg := httpproxy.FromEnvironment()
	fields := map[string]*string{"HTTPS_PROXY": &cfg.HTTPSProxy, "HTTP_PROXY": &cfg.HTTPProxy, "NO_PROXY": &cfg.NoProxy}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		value := strings.TrimSpace(cmp.Or(s[name], s[strings.ToLower(name)]))
		if value == "" {
			continue
		}
		if err := checkProxy(name, value); err != nil && name != "NO_PROXY" {
			return nil, err
		}
		*fields[name] = value
	}

	return cfg, nil
}

// checkProxy returns an error if a proxy's address is not usable. The library would ignore it, and connect directly.
func checkProxy(name, address string) error {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}

	u, err := url.Parse(address)
	switch {
	case err != nil || u.Hostname() == "" || !slices.Contains([]string{"http", "https", "socks5", "socks5h"}, u.Scheme):
		return invalidSetting(name, "must be an address such as http://proxy.example:3128")
	case u.User != nil:
		return invalidSetting(name, "must not hold a login; "+loginCommand(u.Host))
	}

	return nil
}

// CheckSettings returns the faults of the values and files of [SettingsConfig]. Each fails the pulls that it concerns.
func CheckSettings(entries map[string]string) []string {
	s := settings(entries)
	_, proxyFault := s.proxyConfig()
	_, rootsFault := s.roots("")
	faults := []error{proxyFault, rootsFault}

	for name := range s {
		if host, _, ok := strings.Cut(name, "/"); ok {
			_, addressFault := s.addresses(host, nil)
			_, rootsFault := s.roots(host)
			faults = append(faults, addressFault, rootsFault)
		}
	}

	var texts []string
	for _, err := range faults {
		if err != nil {
			texts = append(texts, err.Error())
		}
	}
	slices.Sort(texts)

	return slices.Compact(texts)
}
