package pod

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// PinImage gives a container of a spec the digest that a pod runs, in place, if both name one tag. That may have moved since. It does
// not believe a member's report of the digest.
func PinImage(spec api.Fields, container string, p *lifecycle.Object) {
	at := api.Child("spec.containers", container)
	image, pulled := spec.String(at+".image"), p.Results["image"]
	digest := api.Fields(pulled.Outputs).String(api.Child("status.images", container))
	resolved := api.Fields(pulled.Outputs).String(api.Child("status.resolved", container))
	if digest != "" && !pulled.Untrusted && strings.HasPrefix(resolved, image+" ") && !strings.Contains(image, "@") {
		spec[at+".image"] = api.Str(image + "@" + digest)
		delete(spec, at+".refresh")
	}
}
