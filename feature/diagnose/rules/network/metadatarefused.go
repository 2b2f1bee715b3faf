package network

import (
	"fmt"
	"strings"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/lifecycle/finding"
)

// Many libraries ask a metadata service only to learn whether they run in a cloud, so this is a cause, and no harm in itself.
var metadataRefused = rules.Rule[Attempt]{
	Kind: "Pod", Code: "MetadataRefused",
	Means: "The pod has tried to connect to a link-local address or a cloud's metadata service in the last 2 minutes.",
	Judge: func(a Attempt) []finding.Finding {
		c := a.Metadata
		if c == nil {
			return nil
		}

		line := "`network: {metadata: true}` to its spec"
		if c.FromCompose {
			line = "`x-metadata: true` to its service in the Compose file"
		}
		return []finding.Finding{{
			Object: c.From, Severity: finding.Notice, Layer: finding.Cause, Explains: finding.Failing,
			Sentence: fmt.Sprintf("its connections to %s port %d of %s are refused; that is a link-local or metadata address",
				strings.ToUpper(c.Protocol), c.Port, c.To),
			Remedy: finding.Advise("If it may have the machine's credentials, add %s. That takes the role privileged.", line),
		}}
	},
}
