package placed

import (
	"context"
	"iter"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

// Earlier returns the values that a name has had in each secret that a field of an object has ever named, the latest first.
// It skips the ones that were erased, or that no reachable machine has.
func (r *SecretReader) Earlier(ctx context.Context, key api.Key, field, name string) iter.Seq[string] {
	type value struct {
		secret api.Key
		ref    string
	}

	return func(yield func(string) bool) {
		var values []value
		err := r.Vault.Core.Query(ctx, func(c *peer.Core) {
			for _, named := range history(c, key, field) {
				source := secret.Key(key.Namespace, named)
				for _, ref := range history(c, source, api.Child(secret.Values, name)) {
					values = append(values, value{source, ref})
				}
			}
		})
		if err != nil {
			return
		}

		for _, v := range values {
			item, err := r.Vault.Read(ctx, v.secret, v.ref)
			if err == nil && !yield(item.Value()) {
				return
			}
		}
	}
}

// history returns each value that a field has had in the objects of a name, the latest first.
func history(c *peer.Core, key api.Key, path string) (values []string) {
	for _, o := range slices.Backward(c.Incarnations(key)) {
		for _, rev := range slices.Backward(o.Revs()) {
			for _, op := range rev.Ops {
				value := api.Fields{op.Path: op.Value}.String(path)
				if value != "" && !slices.Contains(values, value) {
					values = append(values, value)
				}
			}
		}
	}
	return values
}
