package traffic

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var certificateWrong = rules.Rule[Setup]{
	Kind: "Site", Code: site.CertificateWrong,
	Means: "The certificate does not cover a host of the site, or can't be read.",
	Judge: func(s Setup) []finding.Finding {
		if s.Unreadable == "" {
			return s.certificateFaults(site.CertificateWrong)
		}
		return []finding.Finding{{
			Object: s.Site, Severity: finding.Critical, Sentence: "its certificate can't be read: " + s.Unreadable,
			Remedy: finding.Run("Pass the certificate and its key to %s.", "peer secret set "+s.Secret.String()+" pem"),
		}}
	},
}

// certificateFaults returns those findings of [site.CheckCertificate] that have a code.
func (s Setup) certificateFaults(code string) (list []finding.Finding) {
	if s.Certificate == nil {
		return nil
	}

	for _, f := range site.CheckCertificate(s.Certificate, s.Hosts, s.Secret, s.Now) {
		if f.Code == code {
			f.Object = s.Site
			list = append(list, f)
		}
	}
	return list
}
