package shipping

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"

	"starling.dev/starling/feature/logs"
	"starling.dev/starling/internal/syncs"
)

// The entries of the config.
const (
	entryOTLP   = "otlp"
	entrySyslog = "syslog"
	entryCA     = "ca.crt"
)

// receiverEntries are the entries that name a receiver.
var receiverEntries = []string{entryOTLP, entrySyslog}

// Check returns the faults of the config's values and files.
func Check(entries map[string]string) (faults []string) {
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		var err error
		switch name {
		case entryOTLP, entrySyslog:
			_, err = parseAddress(name, entries[name])
		case entryCA:
			_, err = tlsConfig(entries)
		default:
			err = errors.New("is unknown; the entries are otlp, syslog and ca.crt")
		}
		if err != nil {
			faults = append(faults, fmt.Sprintf("%s of config/%s %v", name, logs.Shipping, err))
		}
	}
	return faults
}

// parseAddress fills in the usual port of syslog, and the usual path of OTLP. Its errors don't quote the text, which may have a password.
func parseAddress(entry, text string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	switch {
	case err == nil && u.User != nil:
		return nil, fmt.Errorf("has a user name; remove it, and run `peer secret set %s Authorization`", logs.Shipping)
	case entry == entryOTLP && (err != nil || u.Hostname() == "" || (u.Scheme != "http" && u.Scheme != "https")):
		return nil, errors.New("is no address of OTLP over HTTP; write https://HOST:4318, or http://")
	case entry == entryOTLP:
		if !strings.HasSuffix(u.Path, "/logs") {
			u = u.JoinPath("v1/logs")
		}
		return u, nil
	}

	ports := map[string]string{"udp": "514", "tcp": "514", "tls": "6514"}
	if err != nil || u.Hostname() == "" || ports[u.Scheme] == "" || strings.Trim(u.Path, "/") != "" {
		return nil, errors.New("is no address of syslog; write tls://HOST:6514, tcp://HOST:514 or udp://HOST:514")
	}
	u.Host = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), ports[u.Scheme]))
	return u, nil
}

// tlsConfig trusts the system's authorities, and those of the config.
func tlsConfig(entries map[string]string) (*tls.Config, error) {
	if entries[entryCA] == "" {
		return &tls.Config{}, nil
	}

	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM([]byte(entries[entryCA])) {
		return nil, errors.New("has no certificate in PEM format")
	}
	return &tls.Config{RootCAs: roots}, nil
}

// newReceiver returns the receiver that an entry names. It does not connect.
func newReceiver(entry string, entries, headers map[string]string, machine string, lost func(what, remedy string)) (receiver, error) {
	address, err := parseAddress(entry, entries[entry])
	if err != nil {
		return nil, fmt.Errorf("the value %w", err)
	}
	secure, err := tlsConfig(entries)
	if err != nil {
		return nil, fmt.Errorf("%s %w", entryCA, err)
	}

	if entry == entrySyslog {
		return &syslog{address: address, tls: secure, machine: machine, pause: syncs.After, lost: lost}, nil
	}
	return newOTLP(address, secure, headers, machine)
}
