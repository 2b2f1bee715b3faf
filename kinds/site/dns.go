package site

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file has the spec of a site that keeps its hosts' DNS records. entrances.go chooses the machines, and records.go writes them.

const (
	groupRecords         = "spec.dns"
	fieldRecordsProvider = maintenance.FieldDNSProvider
	fieldRecordsSecret   = groupRecords + ".secret"
	fieldRecordsServer   = groupRecords + ".server"
	fieldRecordsTTL      = groupRecords + ".ttl"
	fieldRecordsAdopt    = groupRecords + ".adopt"
	groupRecordsRequire  = groupRecords + ".require"
)

const (
	defaultTTL = time.Minute
	longestTTL = time.Hour
	// shortestAtCloudflare is the limit of its largest plan.
	shortestAtCloudflare = 30 * time.Second
)

var recordFields = []api.Field{
	{Path: fieldRecordsProvider, Type: api.TypeString, Enum: []string{host.DNSCloudflare, host.DNSRFC2136},
		Doc: "How the machines change the zones of the hosts. At Cloudflare, new records are proxied if one of the host's is."},
	{Path: fieldRecordsSecret, Type: api.TypeString,
		Doc: "A secret of the same namespace, with the values that tls.acme.dns.secret has. They must allow changes of the hosts' A and " +
			"AAAA records, and of the TXT records at and below _starling.ZONE, which say which records the cluster owns."},
	{Path: fieldRecordsServer, Type: api.TypeString, Spell: spellAddress,
		Doc: "For rfc2136, the zone's primary server, as in ns1.example.com or 192.0.2.1:5353. Setting it takes the role privileged."},
	{Path: fieldRecordsTTL, Type: api.TypeDuration, Computed: "1m",
		Doc: "How long resolvers may cache the records, from 1s to 1h. Most plans of Cloudflare need 1m. A drain waits this long " +
			"after the provider has taken the change, or until an earlier, longer TTL has run out, but at most 1h."},
	{Path: fieldRecordsAdopt, Type: api.TypeStrings,
		Doc: "The addresses of existing records that the site may treat as its own, and so remove. A rollback does not restore them. " +
			"Other records stay, and a host that has only such records, or a CNAME, is left alone."},
	{Path: groupRecordsRequire + ".*", Type: api.TypeString,
		Doc: "The value that this label must have on a machine in the records."},
}

var recordGroups = []api.Group{
	{Path: groupRecords, Doc: "Keeps the A and AAAA records of the hosts on up to 8 machines for each IP family that serve the site " +
		"and have a public address. A machine leaves them when it is drained, shuts down, or is silent for a majority of the voters. " +
		"The last A records stay, and so do the last AAAA records unless an A record works. Only a machine that reaches a majority " +
		"writes. The zone is checked every 15m, and every 2m while records are in the way. " +
		"After a host, this group or the site is removed, the records stay as they are."},
	{Path: groupRecordsRequire, Doc: "The labels of the machines in the records."},
	{Path: groupRecordsRequire + ".*", Key: api.KeyLabel},
}

func recordRules(f api.Fields, add api.Report) {
	if len(f.Keys(groupRecords)) == 0 {
		return
	}

	provider := f.String(fieldRecordsProvider)
	switch {
	case provider == "":
		add(fieldRecordsProvider, "dns needs a provider: cloudflare or rfc2136")
	case provider == host.DNSCloudflare && f.Has(fieldRecordsServer):
		add(fieldRecordsServer, "cloudflare needs no server; remove it")
	case provider == host.DNSRFC2136 && !isServer(f.String(fieldRecordsServer)):
		add(fieldRecordsServer, "rfc2136 needs the zone's primary server, as in ns1.example.com or 192.0.2.1:5353")
	}
	if api.CheckName(f.String(fieldRecordsSecret)) != nil { // it may be a credential, so the message does not repeat it
		add(fieldRecordsSecret, "dns needs the name of a secret of the site's namespace, with the value token for cloudflare, "+
			"or keyName and key for rfc2136")
	}

	if len(f.Strings("spec.hosts")) == 0 {
		add("spec.hosts", "DNS records need host names; set the site's hosts, or remove dns")
	}
	if f.Has(fieldPool) {
		add(groupRecords, "the addresses of a pool move by themselves; remove dns and give the hosts those addresses, or remove pool")
	}

	switch ttl := ttlOf(f); {
	case ttl < time.Second || ttl > longestTTL || ttl%time.Second != 0:
		add(fieldRecordsTTL, "the TTL must be whole seconds from 1s to 1h")
	case provider == host.DNSCloudflare && ttl < shortestAtCloudflare:
		add(fieldRecordsTTL, "Cloudflare takes no TTL below 30s, and most of its plans none below 1m")
	}
	for _, text := range f.Strings(fieldRecordsAdopt) {
		if _, err := netip.ParseAddr(text); err != nil {
			add(fieldRecordsAdopt, "%q is not an IP address; list those of the existing records, as in [192.0.2.7]", text)
		}
	}
}

func ttlOf(f api.Fields) time.Duration {
	if f.Has(fieldRecordsTTL) {
		return f.Duration(fieldRecordsTTL)
	}
	return defaultTTL
}

// abandonedRecords warns of an edit after which nobody keeps the records of some hosts. They stay, since a site that is renamed
// or that changes hands must not go off the net.
func abandonedRecords(e lifecycle.Edited) []string {
	if e.Key.Kind != table.Name || !e.Before.Has(fieldRecordsProvider) {
		return nil
	}

	hosts := slices.DeleteFunc(slices.Clone(e.Before.Strings("spec.hosts")), func(h string) bool {
		return e.After.Has(fieldRecordsProvider) && slices.Contains(e.After.Strings("spec.hosts"), h)
	})
	if len(hosts) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s no longer keeps the DNS records of %s; they stay as they are, so delete those that you don't need",
		e.Key, finding.List(hosts))}
}
