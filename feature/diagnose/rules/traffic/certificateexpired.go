package traffic

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var certificateExpired = rules.Rule[Setup]{
	Kind: "Site", Code: site.CertificateExpired,
	Means: "The site's certificate has expired, or is not valid yet.",
	Judge: func(s Setup) []finding.Finding {
		return s.certificateFaults(site.CertificateExpired)
	},
}
