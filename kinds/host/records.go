package host

import (
	"context"
	"net/netip"
	"time"

	"starling.dev/starling/api"
)

// RecordKeeper is a host that changes the A and AAAA records of sites.
type RecordKeeper interface {
	// KeepRecords makes hosts lead to addresses, as far as is safe. A host that fails does not hold up the others, so the result
	// also counts with an error. That has the code [api.ValueMissing] or [api.NoMajority] if it concerns all hosts.
	// It wraps a lifecycle.Backoff if the provider demands a pause.
	KeepRecords(context.Context, Records) (KeptRecords, error)
}

// Records is the desired state of a site's records.
type Records struct {
	Provider string  // DNSCloudflare or DNSRFC2136
	Secret   api.Key // has the provider's credentials
	Server   string  // for RFC 2136, with or without a port

	Hosts     []string
	Addresses []netip.Addr
	// Adopt lists the addresses of foreign records that become the cluster's.
	Adopt []netip.Addr
	TTL   time.Duration
}

// KeptRecords is the state of a site's records at their provider.
type KeptRecords struct {
	// Hosts lacks those that could not be read.
	Hosts map[string]HostRecords
	// At is a time after the last change.
	At time.Time
	// LongestTTL is the wanted TTL, or a longer one of a record that was retimed or removed.
	LongestTTL time.Duration
}

// HostRecords are the records of one host.
type HostRecords struct {
	Addresses []netip.Addr
	// Foreign has those of the addresses whose records the cluster does not own.
	Foreign []netip.Addr
	// Alias is the target of a CNAME record, or "".
	Alias string
}
