package maintenance

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// The fields by which machines and sites agree on DNS records.
const (
	// FieldPublic has the public addresses that a person gave a machine, and FieldFoundPublic those that it has found itself.
	FieldPublic      = "spec.publicAddresses"
	FieldFoundPublic = "status.loops.inventory.publicAddresses"
	// FieldSeenAddress is the address at which managers see a machine through a NAT.
	FieldSeenAddress = "status.loops.inventory.seenAddress"
	// FieldLackedSitePort is the first of a machine's ports 80 and 443 that does not lead to the sites.
	FieldLackedSitePort = "status.loops.inventory.lackedSitePort"

	// FieldDNSProvider is set for a site that keeps its records.
	FieldDNSProvider = "spec.dns.provider"

	// StepEntrances is the step of a site that chooses the machines for its records.
	StepEntrances = "entrances"
	// FieldEntrances maps those machines to their addresses.
	FieldEntrances = "status.loops.sites.entrances.machines"
	// FieldWithdrawn maps the machines that were chosen before to the time since when they are not, and their addresses then.
	FieldWithdrawn = "status.loops.sites.entrances.withdrawn"

	// StepRecords is the step of a site that changes its records.
	StepRecords = "records"
	// FieldCleared maps withdrawn machines to their time in [FieldWithdrawn], and to the time until which caches may have their
	// records. The latter is missing if the records could not be removed.
	FieldCleared = "status.loops.sites.records.cleared"
)

// Since returns the path of a machine's time of withdrawal, in [FieldWithdrawn] or [FieldCleared].
func Since(field, machine string) string { return api.Child(field, machine) + ".since" }

// DrainedSince returns the path of the time since when a site knows that a withdrawn machine is drained.
func DrainedSince(machine string) string { return api.Child(FieldWithdrawn, machine) + ".drained" }

// Until returns the path of the time until which caches may have a machine's records.
func Until(machine string) string { return api.Child(FieldCleared, machine) + ".until" }

// Listing says how far a machine has left the DNS records of a site. It is zero if the machine was never in them.
type Listing struct {
	// Listed means that the records may lead to the machine, and Stuck that waiting may not change that.
	Listed, Stuck bool
	// Cached is the time until which caches may lead there, once the records don't.
	Cached time.Time
}

// ListingOf returns the listing of a machine in the records of a site.
func ListingOf(site *lifecycle.Object, machine string) Listing {
	chosen, records := site.Results[StepEntrances].Outputs, site.Results[StepRecords]
	since, withdrawn := chosen[Since(FieldWithdrawn, machine)]
	switch {
	case !withdrawn:
		return Listing{Listed: chosen.Has(api.Child(FieldEntrances, machine))}
	case records.Outputs[Since(FieldCleared, machine)] != since:
		return Listing{Listed: true}
	case !records.Outputs.Has(Until(machine)):
		return Listing{Listed: true, Stuck: true}
	}
	return Listing{Cached: records.Outputs.Time(Until(machine))}
}
