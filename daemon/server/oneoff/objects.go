package oneoff

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
)

// objectsOf returns the edits that create the objects of a request. They change none that exists. Secrets get the mark of a one-off pod,
// by which a sweep finds them.
func objectsOf(r Request, holder string) (edits []peer.Edit, _ *api.Error) {
	for _, e := range r.Objects {
		isSecret := admit.Sealed(e.Key)
		if e.Key.Namespace != r.App.Namespace || !peer.HoldsData(e.Key) || (isSecret && !strings.Contains(e.Key.Name, pod.OneOffInfix)) {
			const format = "%s can't be created with a one-off pod: it is neither a volume of %s, nor a secret there with %s in its name"
			return nil, api.Errorf(api.Invalid, format, e.Key, r.App.Namespace, pod.OneOffInfix)
		}

		fields := e.Fields.Clone()
		if isSecret {
			fields[pod.FieldOneOff] = api.Str(holder)
		}
		edits = append(edits, peer.Edit{Key: e.Key, Fields: fields, Seen: api.SeenNone})
	}
	return edits, nil
}

// secrets returns the secrets that go with the pod.
func (p Pod) secrets() (keys []api.Key) {
	for _, e := range p.objects {
		if admit.Sealed(e.Key) {
			keys = append(keys, e.Key)
		}
	}
	return keys
}
