package kinds

import (
	"slices"
	"sync"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alert"
	"starling.dev/starling/kinds/allow"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/custom"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/kinds/maintenancemode"
	"starling.dev/starling/kinds/namespace"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pool"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// All returns the built-in kinds. A test may replace it, together with Catalog.
var All = func() []lifecycle.Kind {
	return slices.Concat(custom.Kinds(), []lifecycle.Kind{
		alert.Kind(),
		allow.Kind(),
		config.Kind(),
		deployment.Kind(),
		exemption.Kind(),
		job.Kind(),
		machine.Kind(),
		maintenancemode.Kind(),
		namespace.Kind(),
		pod.Kind(),
		pool.Kind(),
		secret.Kind(),
		service.Kind(),
		site.Kind(),
		volume.Kind(pod.Pods{}),
	})
}

// Catalog returns the tables of the built-in kinds.
var Catalog = sync.OnceValue(NewCatalog)

// NewCatalog returns the tables of the kinds that All returns.
func NewCatalog() *api.Catalog {
	var tables []api.Table
	for _, k := range All() {
		tables = append(tables, k.WithSteps())
	}
	return api.NewCatalog(missing, tables...)
}

// missing says what to use instead of kinds that only other systems have.
var missing = map[string]string{
	"daemonset":               "use a Deployment with perMachine: true",
	"ds":                      "use a Deployment with perMachine: true",
	"statefulset":             "use a Deployment: each of its pods keeps its name, its address and its volumes",
	"sts":                     "use a Deployment: each of its pods keeps its name, its address and its volumes",
	"pinneddeployment":        "use a Deployment: its spec has the fields of next, previous is the earlier revision, and `peer roll` sets the percentage",
	"horizontalpodautoscaler": "set spec.scale of a Deployment, so that the number of pods follows the load",
	"hpa":                     "set spec.scale of a Deployment, so that the number of pods follows the load",
	"event":                   "use `peer events` and `peer history`",
	"image":                   "use `peer image ls`",
}
