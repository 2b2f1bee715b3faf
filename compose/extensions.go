package compose

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
)

// extensions lists our own keys of a service.
var extensions = []string{
	admitExtension, "x-apart", "x-disposable", errorPageExtension, "x-ipv4-names", metadataExtension, onLossExtension, "x-replicates",
	scheduleExtension, shareExtension, siteExtension, "x-sleep", updateExtension,
}

// omitStrayExtensions reports the keys that are meant as ours, but are misspelt or stand below deploy. Others belong to other tools.
func (s *service) omitStrayExtensions() {
	for key := range s.in.Extensions {
		if meant := meantExtension(key); meant != "" && meant != key {
			s.omit(key, "it is unknown; did you mean %s?", meant)
		}
	}
	for key := range s.in.Deploy.Extensions {
		if meant := meantExtension(key); meant != "" {
			s.omit("deploy."+key, "write %s beside deploy, not below it", meant)
		}
	}
}

// omitTopExtensions reports the keys of a service that stand at the top of the file, unless a service has the same key. Then the one at
// the top may hold an anchor.
func (p *conversion) omitTopExtensions() {
	for key := range p.source.Extensions {
		isUsed := key == admitExtension
		for _, s := range p.source.AllServices() {
			isUsed = isUsed || s.Extensions[key] != nil
		}
		if !isUsed && slices.Contains(extensions, key) {
			p.Omitted = append(p.Omitted, key+": it has no effect at the top of the file; write it below a service")
		}
	}
}

// meantExtension returns the one of our keys that a key resembles, or "".
func meantExtension(key string) string {
	var names []string
	for _, own := range extensions {
		names = append(names, strings.TrimPrefix(own, "x-"))
	}

	if name := api.Nearest(strings.TrimPrefix(key, "x-"), names); name != "" {
		return "x-" + name
	}
	return ""
}
