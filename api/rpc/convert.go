package rpc

import (
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

// KeyOf converts a key from the wire format. It returns the zero Key for nil.
func KeyOf(k *apiv1.Key) api.Key {
	return api.Key{Kind: k.GetKind(), Namespace: k.GetNamespace(), Name: k.GetName()}
}

// KeyTo converts a key to the wire format.
func KeyTo(k api.Key) *apiv1.Key {
	return &apiv1.Key{Kind: k.Kind, Namespace: k.Namespace, Name: k.Name}
}

// Millis returns a time in Unix milliseconds, or 0 for the zero Time.
func Millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
