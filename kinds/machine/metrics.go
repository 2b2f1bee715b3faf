package machine

import (
	"cmp"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site/routing"
)

const (
	fieldMetricsAllow  = "spec.metrics.allow"
	fieldMetricsPort   = "spec.metrics.port"
	defaultMetricsPort = 7948
	// namespaceEntry begins an entry of the list that names the pods of a namespace.
	namespaceEntry = "namespace/"
	maxAllowed     = 64
)

var metricsFields = []api.Field{
	{Path: fieldMetricsAllow, Type: api.TypeStrings,
		Doc: "Who may read the metrics of all namespaces over HTTP: addresses, ranges, and namespace/NAME for the pods of a namespace. " +
			"Without any, the port is closed. " +
			"A range admits neither a machine's address nor one that a pod may have, including 10.63.0.0/16 and the aliases " +
			"(usually 172.16.0.0/16); name such a reader by its address. A range with another address of a machine admits that " +
			"machine's pods. In the network mode cloud, use no range that holds the addresses of pods."},
	{Path: fieldMetricsPort, Type: api.TypePort, Computed: "7948",
		Doc: "The TCP port for metrics. It is open only while allow has an entry. " +
			"Its path /discover/pods takes ?port=NAME and ?namespace=NAME, and leaves out pods that may sleep. Discovered targets " +
			"have their labels as `__meta_starling_label_NAME`."},
}

// Metrics says where a machine serves its metrics, and to whom.
type Metrics struct {
	Port       uint16
	Ranges     routing.Ranges
	Namespaces []string
}

// MetricsOf returns the settings in a machine's spec. They are zero unless the port is open.
func MetricsOf(f api.Fields) (m Metrics, open bool) {
	for _, entry := range f.Strings(fieldMetricsAllow) {
		if name, isNamespace := strings.CutPrefix(entry, namespaceEntry); isNamespace {
			m.Namespaces = append(m.Namespaces, name)
		} else if p, err := routing.ParseRange(entry); err == nil {
			m.Ranges = append(m.Ranges, p)
		}
	}
	if m.Ranges == nil && m.Namespaces == nil {
		return Metrics{}, false
	}

	m.Port = cmp.Or(uint16(f.Int(fieldMetricsPort)), defaultMetricsPort)
	return m, true
}

func checkMetrics(f api.Fields, add api.Report) {
	entries := f.Strings(fieldMetricsAllow)
	if len(entries) > maxAllowed {
		add(fieldMetricsAllow, "has %d entries, and may have %d; join addresses into ranges", len(entries), maxAllowed)
	}

	for _, entry := range entries {
		if name, isNamespace := strings.CutPrefix(entry, namespaceEntry); isNamespace {
			if err := api.CheckName(name); err != nil {
				add(fieldMetricsAllow, "%q names no namespace: %v", entry, err)
			}
		} else if _, err := routing.ParseRange(entry); err != nil {
			add(fieldMetricsAllow, "%v; for pods, write namespace/NAME", err)
		}
	}
}
