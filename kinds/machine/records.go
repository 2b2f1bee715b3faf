package machine

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
)

// This file has a machine's part in the DNS records of sites: its public addresses, and the wait of its drain.

// FieldIgnoreDNS is the field by which a drain does not wait for the DNS records of sites.
const FieldIgnoreDNS = "lifecycle.ignoreDNS"

const (
	stepUnlisted = "unlisted"
	// derivedListing says what a drain waits for, or is "". derivedStuck is true if waiting may not help.
	derivedListing = "listing.reason"
	derivedStuck   = "listing.stuck"
	// longestWait bounds the wait for one site, from when it has learned of the drain. The users of any namespace can make sites,
	// so none may hold up a drain for ever. It equals the longest TTL of a site.
	longestWait = time.Hour
)

var recordFields = []api.Field{
	{Path: maintenance.FieldPublic, Type: api.TypeStrings,
		Computed: "its own public address of each IP family, or else the one at which managers see it through a NAT",
		Doc: "The addresses that the DNS records of sites get for this machine. They may be private. A machine with the rank member " +
			"is in the records only with this field."},
	{Path: FieldIgnoreDNS, Type: api.TypeBool, Computed: "false",
		Doc: "Whether a drain ends while the DNS records of sites may still lead to the machine. `peer machine drain --ignore-dns` writes it. " +
			"Otherwise a drain waits for the records that the cluster has made or adopted, for at most 1h."},
}

func checkPublic(f api.Fields, add api.Report) {
	for _, text := range f.Strings(maintenance.FieldPublic) {
		a, err := netip.ParseAddr(text)
		if err != nil || !a.IsGlobalUnicast() || a.Zone() != "" {
			add(maintenance.FieldPublic, "%q is not an address that visitors can reach; write one as in 192.0.2.7 or 2001:db8::7", text)
		}
	}
}

// reportEntrance adds to the inventory how visitors reach the machine. Facts that a restarted peer has yet to learn keep their
// previous values, or each upgrade would change the records twice.
func reportEntrance(out, previous lifecycle.Outputs, inv host.MachineFacts) {
	seen, _ := netip.ParseAddr(previous.String(maintenance.FieldSeenAddress)) // invalid if there was none
	if inv.SeenAddress != nil {
		seen = *inv.SeenAddress
	}

	public := slices.Clone(inv.PublicAddresses)
	if seen.IsValid() && !slices.ContainsFunc(public, func(own netip.Addr) bool { return own.Is4() == seen.Is4() }) {
		out[maintenance.FieldSeenAddress] = api.Str(seen.String())
		public = append(public, seen)
	}
	reportAddresses(out, maintenance.FieldFoundPublic, public)

	lacked := previous.Int(maintenance.FieldLackedSitePort)
	if inv.LackedSitePort != nil {
		lacked = *inv.LackedSitePort
	}
	if lacked != 0 {
		out[maintenance.FieldLackedSitePort] = api.Int(lacked)
	}
}

// unlisted holds up a drain until neither the records of sites nor their cached copies lead to the machine.
func unlisted() lifecycle.Step {
	return lifecycle.Step{
		Name:       stepUnlisted,
		If:         []string{derivedListing},
		RequiredBy: []string{api.TargetDrained},
		Where:      lifecycle.OnMachine,
		Reads:      []string{"listing"},
		Timeout:    2 * longestWait,
		Decide:     awaitUnlisted,
	}
}

func awaitUnlisted(_ lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	reason := in.Fields.String(derivedListing)
	switch {
	case reason == "":
		return lifecycle.Outputs{}, nil
	case in.Fields.Bool(derivedStuck):
		return nil, &lifecycle.Error{Code: api.RecordsRemain, Wait: true, Message: reason}
	}
	return nil, &lifecycle.Pending{Message: reason}
}

var keepsRecords = lifecycle.Index{Name: "keeps records", Terms: func(o *lifecycle.Object) []string {
	if o.Deleted || !o.Fields.Has(maintenance.FieldDNSProvider) {
		return nil
	}
	return []string{"yes"}
}}

// deriveListing returns the reads of the step unlisted, or nil if the machine is not drained, or no site keeps records.
func deriveListing(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
	if o.Fields.String("lifecycle.target") != api.TargetDrained {
		return nil
	}
	sites := keepsRecords.Find(c, "Site", "yes")
	if len(sites) == 0 {
		return nil
	}
	if o.Fields.Bool(FieldIgnoreDNS) {
		return api.Fields{derivedListing: api.Str("")}
	}

	reason, latest := "", c.Now()
	var listed api.Key
	for _, site := range sites {
		c.Follow(site.Key)
		if !awaits(c, site, o.Key.Name) {
			continue
		}

		switch l := maintenance.ListingOf(site, o.Key.Name); {
		case l.Stuck:
			reason = fmt.Sprintf("%s can't take the machine out of its DNS records", site.Key)
			return api.Fields{derivedListing: api.Str(reason), derivedStuck: "true"}
		case l.Listed:
			listed = site.Key
		case l.Cached.After(latest):
			latest = l.Cached
			reason = fmt.Sprintf("visitors of %s may have the machine's address in their DNS caches until %s",
				site.Key, latest.UTC().Format("15:04:05 MST"))
			c.WakeAt(latest)
		}
	}

	if listed.Name != "" {
		reason = fmt.Sprintf("the DNS records of %s still lead to the machine", listed)
	}
	return api.Fields{derivedListing: api.Str(reason)}
}

// awaits reports whether the drain of a machine still waits for a site, and schedules the end of that.
func awaits(c lifecycle.Cluster, site *lifecycle.Object, machine string) bool {
	began := site.Results[maintenance.StepEntrances].Outputs.Time(maintenance.DrainedSince(machine))
	if began.IsZero() {
		return true
	}
	end := began.Add(longestWait)
	if !c.Now().Before(end) {
		return false
	}

	c.WakeAt(end)
	return true
}
