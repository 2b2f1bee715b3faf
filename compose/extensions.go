package compose

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
)

// serviceExtensions lists the extensions that a service may have, without their x-.
var serviceExtensions = []string{
	"admit", "apart", "disposable", "error-page", "ipv4-names", "metadata", "on-loss", "replicates", "schedule", "share-volumes", "site",
	"sleep", "update",
}

// omitMisspeltExtensions reports the extensions of a service that resemble a known one. The others belong to other tools.
func omitMisspeltExtensions(s *service) {
	for extension := range s.in.Extensions {
		name := strings.TrimPrefix(extension, "x-")
		if nearest := api.Nearest(name, serviceExtensions); nearest != "" && !slices.Contains(serviceExtensions, name) {
			s.omit(extension, "it is unknown; did you mean x-%s?", nearest)
		}
	}
}
