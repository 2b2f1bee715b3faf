package site

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file explains why the DNS records of a site differ from its machines.

const (
	foreignRecords  = "ForeignRecords"
	lastRecords     = "LastRecords"
	noPublicAddress = "NoPublicAddress"
	sitePortsTaken  = "SitePortsTaken"
)

var recordDocs = append([]finding.Doc{
	{Code: foreignRecords, Means: "A host has a CNAME, or address records that the cluster did not make. The site does not touch them."},
	{Code: sitePortsTaken, Means: "A machine is not in the DNS records of a site, since its port 80 or 443 does not lead to the sites."},
	{Code: lastRecords, Means: "The last DNS records of a host lead to a machine that is lost or drained, since no other can replace it."},
	{Code: noPublicAddress, Means: "A machine that serves a site is not in its DNS records, since it has no public address. " +
		"It is a warning if no machine is in them."},
}, finding.Retired("Every manager keeps the records of its sites.", "FrozenRecords")...)

func recordFindings(s *lifecycle.Scene, o *lifecycle.Object) (list []finding.Finding) {
	if !o.Fields.Has(fieldRecordsProvider) {
		return nil
	}

	r := o.Results[maintenance.StepRecords]
	if r.Phase == lifecycle.PhaseFailed {
		list = append(list, finding.Finding{
			Code: r.Code, Severity: finding.Warning, Remedy: recordsRemedy(r.Code),
			Sentence: fmt.Sprintf("%s can't keep its DNS records from %s: %s", o.Key, r.Executor, r.Message),
		})
	}
	if last := r.Outputs.Strings(fieldLast); len(last) > 0 {
		list = append(list, finding.Finding{
			Code: lastRecords, Severity: finding.Warning,
			Sentence: fmt.Sprintf("%s keeps its last DNS records, for %s, since no other machine can replace them", o.Key, finding.List(last)),
			Remedy:   finding.Advise("Resume or bring back a machine with a public address of that IP family, or give one spec.publicAddresses."),
		})
	}
	list = append(list, obstacles(o.Key, r.Outputs)...)
	list = append(list, withoutPorts(s, o)...)
	return append(list, withoutAddress(s, o)...)
}

func recordsRemedy(code string) finding.Remedy {
	if code == api.ValueMissing {
		return finding.Advise("Set the value with `peer secret set`, or correct spec.dns.secret.")
	}
	return finding.ForCode(code)
}

// obstacles reports the records that the site does not own.
func obstacles(site api.Key, status lifecycle.Outputs) (list []finding.Finding) {
	for _, host := range status.Keys(fieldForeign) {
		addresses := status.Strings(api.Child(fieldForeign, host))
		list = append(list, finding.Finding{
			Code: foreignRecords, Severity: finding.Warning, Figures: map[string]string{"host": host},
			Sentence: fmt.Sprintf("%s leaves the DNS records of %s for %s alone, since the cluster did not make them",
				site, host, finding.List(addresses)),
			Remedy: finding.Run(fmt.Sprintf("To let the site replace them, add [%s] to dns.adopt with %%s.", strings.Join(addresses, ", ")),
				"peer edit "+site.String()),
		})
	}

	for _, host := range status.Keys(fieldAliases) {
		list = append(list, finding.Finding{
			Code: foreignRecords, Severity: finding.Warning, Figures: map[string]string{"host": host},
			Sentence: fmt.Sprintf("%s can't give %s DNS records, since it is a CNAME for %s",
				site, host, status.String(api.Child(fieldAliases, host))),
			Remedy: finding.Advise("Delete the CNAME at the DNS provider, or make it lead to another host of the site."),
		})
	}
	return list
}

// withoutPorts reports the machines that are not in the records, since visitors would not reach the sites there.
func withoutPorts(s *lifecycle.Scene, o *lifecycle.Object) (list []finding.Finding) {
	for _, m := range candidates(o, s.Cluster) {
		if port := lackedPort(o, m); port != 0 {
			list = append(list, finding.Finding{
				Code: sitePortsTaken, Severity: finding.Warning, Figures: map[string]string{"machine": m.Key.Name},
				Sentence: fmt.Sprintf("the DNS records of %s leave out %s, since its port %d does not lead to the sites", o.Key, m.Key.Name, port),
				Remedy:   finding.Advise("Stop the program or the pod that has the port, or leave the machine out with dns.require."),
			})
		}
	}
	return list
}

// withoutAddress reports the machines that can't be in the records.
func withoutAddress(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	all := candidates(o, s.Cluster)
	var lacking []string
	for _, m := range all {
		if len(publicAddresses(m)) == 0 {
			lacking = append(lacking, m.Key.Name)
		}
	}

	f := finding.Finding{Code: noPublicAddress, Severity: finding.Notice}
	switch {
	case len(all) == 0:
		f.Sentence = fmt.Sprintf("%s has no machine for its DNS records, since none that serves it has the labels in dns.require", o.Key)
		f.Remedy = finding.Run("Correct dns.require, or label a machine with %s.", "peer machine label NAME KEY=VALUE")
	case len(lacking) > 0:
		f.Sentence = fmt.Sprintf("the DNS records of %s leave out %s, for lack of a public address", o.Key, finding.List(lacking))
		f.Remedy = finding.Run("Set spec.publicAddresses with %s. A member always needs that.", "peer edit machine/"+lacking[0])
	default:
		return nil
	}

	if len(lacking) == len(all) {
		f.Severity = finding.Warning
	}
	return []finding.Finding{f}
}
