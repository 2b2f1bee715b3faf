package lifecycle

import (
	"strconv"

	"starling.dev/starling/api"
)

var byLabel = Index{Name: "labels", Terms: func(o *Object) []string {
	if o.Deleted {
		return nil
	}
	return labelTerms(o.Key.Namespace, o.Fields.Map("spec.labels"))
}}

// labelTerms returns a term for a namespace, and then one for each label in it, in no particular order.
func labelTerms(namespace string, labels map[string]string) []string {
	terms := append(make([]string, 0, 1+len(labels)), namespace+"/")
	for name, value := range labels { // the order has no effect
		terms = append(terms, namespace+"/"+strconv.Quote(name)+value)
	}
	return terms
}

// Labelled returns the objects of a kind in a namespace whose spec.labels include some labels, sorted by key, without deleted ones.
func Labelled(v View, kind, namespace string, labels map[string]string) []*Object {
	return byLabel.Find(v, kind, labelTerms(namespace, labels)...)
}

// LabelledKeys returns the keys of [Labelled]. The view of a query decodes no object for that.
func LabelledKeys(v View, kind, namespace string, labels map[string]string) []api.Key {
	return v.LookupKeys(byLabel, kind, labelTerms(namespace, labels))
}
