package admit

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/vault"
)

// CheckSize refuses an edit that is plainly too large for a spec, in one pass over its fields. Only the core knows the exact size, from
// the canonical values and the fields that a patch keeps.
func CheckSize(e peer.Edit) error {
	const mostEscaped = 6 // bytes of JSON for one byte of text
	reference := len(api.Str(vault.Item{}.Ref()))

	size, values, sealed := 0, 0, Sealed(e.Key)
	for path, value := range e.Fields {
		switch {
		case sealed && api.Below(path, secret.Values):
			values++
			size += len(path) + reference
		case api.Below(path, "spec"):
			size += len(path) + len(value)/mostEscaped
		}
	}

	switch {
	case size <= api.MaxSpec:
		return nil
	case values > 0:
		return api.Errorf(api.TooLarge, "%s would have %d values, and the limit with such names is %d; nothing was changed. "+
			"Split them among several secrets", e.Key, values, values*api.MaxSpec/size)
	}
	return api.Errorf(api.TooLarge, "the spec of %s is larger than the limit of %d bytes; nothing was changed. "+
		"Move large values into the image or a volume", e.Key, api.MaxSpec)
}
