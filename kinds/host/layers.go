package host

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// MaxLayers is the most layers that an image may have. The directories of all layers must fit into the 4096 bytes of a mount's options,
// however large containerd's numbers for them have grown.
const MaxLayers = 350

// CheckLayers returns an error with the code TooLarge if an image has more than [MaxLayers].
func CheckLayers(image string, layers int) error {
	if layers <= MaxLayers {
		return nil
	}

	const format = "image %s has %d layers, and the limit is %d; merge steps of its build, or copy its files into a final stage"
	return &lifecycle.Error{Code: api.TooLarge, Message: fmt.Sprintf(format, image, layers, MaxLayers)}
}
