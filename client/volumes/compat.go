package volumes

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
)

// isFull reports whether a fetch has failed for lack of space. A peer of release 0.1.0 sends only restic's words for that.
func isFull(err error) bool {
	return client.Is(err, api.VolumeFull) || (client.Is(err, api.Internal) && strings.Contains(err.Error(), "no space left"))
}
