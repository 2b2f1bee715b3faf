package site

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle/finding"
)

// expiryNotice is how long before its end a certificate becomes a finding.
const expiryNotice = 14 * 24 * time.Hour

// CheckCertificate returns the reasons why visitors refuse the certificate of a site, or soon will. Only machines have it, in
// a secret. The sentences don't name the site.
func CheckCertificate(cert *x509.Certificate, hosts []string, secret api.Key, now time.Time) (list []finding.Finding) {
	add := func(code string, severity finding.Severity, since time.Time, format string, args ...any) {
		list = append(list, finding.Finding{
			Code: code, Severity: severity, Since: since, Sentence: fmt.Sprintf(format, args...),
			Figures: map[string]string{"expires": cert.NotAfter.UTC().Format(time.RFC3339)},
			Remedy: finding.Run("Pass a valid certificate and its key to %s. With tls.acme, the site renews its certificate itself.",
				fmt.Sprintf("peer secret set %s pem", secret)),
		})
	}
	day := func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }

	switch left := cert.NotAfter.Sub(now); {
	case left < 0:
		add(CertificateExpired, finding.Critical, cert.NotAfter, "its certificate expired at %s", day(cert.NotAfter))
	case now.Before(cert.NotBefore):
		add(CertificateExpired, finding.Critical, time.Time{}, "its certificate is not valid before %s", day(cert.NotBefore))
	case left < min(expiryNotice, cert.NotAfter.Sub(cert.NotBefore)/4):
		add(CertificateExpiring, finding.Warning, time.Time{}, "its certificate expires at %s", day(cert.NotAfter))
	}

	var uncovered []string
	for _, h := range hosts {
		if cert.VerifyHostname(strings.Replace(h, "*", "any-name", 1)) != nil {
			uncovered = append(uncovered, h)
		}
	}
	if len(uncovered) > 0 {
		severity := finding.Warning
		if len(uncovered) == len(hosts) {
			severity = finding.Critical
		}
		add(CertificateWrong, severity, time.Time{}, "its certificate is not valid for %s; its names are %q",
			strings.Join(uncovered, ", "), cert.DNSNames)
		if strings.HasSuffix(secret.Name, "-acme") { // see Secret; a person may have chosen such a name, too
			list[len(list)-1].Remedy = finding.Advise("With tls.acme, the site adds a host once the authority validates it: follow the " +
				"site's other findings, or remove the host. With tls.secret, put a certificate for all hosts into that secret.")
		}
	}
	return list
}

// checkPEM refuses a value that sites can't serve. They would fail only after their next restart.
func checkPEM(secret api.Key, name, value string) error {
	if name != host.ValuePEM {
		return nil
	}
	if _, err := tls.X509KeyPair([]byte(value), []byte(value)); err != nil {
		return api.Errorf(api.SpecInvalid, "%s: the value pem is for sites, and must hold a certificate and its key (%v); "+
			"give other data another name", secret, err)
	}
	return nil
}
