package traffic

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var certificateExpiring = rules.Rule[Setup]{
	Kind: "Site", Code: site.CertificateExpiring,
	Means: "The certificate expires within 14 days, and less than a quarter of its life is left.",
	Judge: func(s Setup) []finding.Finding {
		return s.certificateFaults(site.CertificateExpiring)
	},
}
