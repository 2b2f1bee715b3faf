package service

import (
	"slices"

	"starling.dev/starling/api"
)

// setNext records the pods of a deployment's [Spec.Next], and marks all services that select them or the previous ones.
func (d *Directory) setNext(deployment api.Key, names []string, dirty map[api.Key]bool) {
	for _, name := range slices.Concat(d.services[deployment].Next, names) {
		key := api.Key{Kind: "Pod", Namespace: deployment.Namespace, Name: name}
		delete(d.next, key)
		if slices.Contains(names, name) {
			d.next[key] = true
		}
		if p, ok := d.pods[key]; ok {
			d.markServicesOf(p, dirty)
		}
	}
}
