package site

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/hostname"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file explains the problems of a certificate's order.

const (
	hostNotValidated = "HostNotValidated"
	recordLeft       = "RecordLeft"
)

var (
	hostNotValidatedDoc = finding.Doc{
		Code: hostNotValidated, Means: "The certificate authority can't validate one host of a site. The others have a certificate.",
	}
	recordLeftDoc = finding.Doc{Code: recordLeft, Means: "A DNS record that was added for a certificate could not be removed."}
)

// orderFindings reports the problems of an order that has left the site with a certificate.
func orderFindings(o *lifecycle.Object) (list []finding.Finding) {
	if !o.Fields.Has("spec.tls.acme.email") {
		return nil
	}

	status := o.Results[stepCertificate].Outputs
	retry := status.Time(fieldRetry).UTC()
	for _, item := range status.Strings(fieldFailing) {
		name, reason, _ := strings.Cut(item, ": ")
		if !slices.Contains(o.Fields.Strings("spec.hosts"), name) {
			continue
		}
		list = append(list, finding.Finding{
			Code: hostNotValidated, Severity: finding.Warning, Figures: map[string]string{"host": name, "retry": retry.Format(time.RFC3339)},
			Sentence: fmt.Sprintf("%s gets no new certificate for %s: %s; it is retried at %s",
				o.Key, hostname.Both(name), reason, retry.Format("2006-01-02 15:04 MST")),
			Remedy: finding.Run(hostAdvice(o.Fields, name)+", or remove the host with %s.", "peer edit "+o.Key.String()),
		})
	}

	if status.Has(fieldLeftover) {
		list = append(list, finding.Finding{
			Code: recordLeft, Severity: finding.Notice, Sentence: fmt.Sprintf("%s could not %s", o.Key, status.String(fieldLeftover)),
			Remedy: finding.Advise("Delete the record at the DNS provider, and check that the credentials may delete records."),
		})
	}
	return list
}

func hostAdvice(f api.Fields, name string) string {
	if f.Has(fieldDNSProvider) {
		return "Let the credentials of tls.acme.dns change the record _acme-challenge." + strings.TrimPrefix(name, "*.")
	}
	return "Make " + name + " lead to the machines on port 80"
}

// orderCause refines the explanation of an order that has failed as a whole.
func orderCause(o *lifecycle.Object, f finding.Finding) finding.Finding {
	switch {
	case f.Code == api.ValueMissing:
		f.Remedy = finding.Advise("Set the value with `peer secret set`, or correct the secret's name in spec.tls.acme.")
	case f.Code == api.CertificateFailed && o.Fields.Has(fieldDNSProvider):
		f.Remedy = finding.Advise("Check that the machines reach the authority and the DNS provider, and that the credentials of " +
			"tls.acme may change the zones of the hosts.")
	case f.Code == api.CertificateFailed && o.Fields.Has(fieldEABSecret):
		f.Remedy.Text += fmt.Sprintf(" If the authority refuses the account, put a new binding into secret %s.", o.Fields.String(fieldEABSecret))
	}
	return f
}
