package namespace

import (
	"math"
	"strconv"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pool"
	"starling.dev/starling/lifecycle"
)

// Resources, as indexes of a usage.
const (
	cpu = iota
	memory
	disk
	pods
)

// resource is something that a quota limits.
type resource struct {
	name string
	// holders names the objects that set a limit for it, in messages.
	holders string
	read    func(f api.Fields, path string) int64
	format  func(int64) string
}

var resources = [...]resource{
	cpu:    {"cpu", "containers", api.Fields.CPU, api.FormatCPU},
	memory: {"memory", "containers", api.Fields.Bytes, api.FormatBytes},
	disk:   {"disk", "volumes", api.Fields.Bytes, api.FormatBytes},
	pods:   {"pods", "", api.Fields.Int, func(n int64) string { return strconv.FormatInt(n, 10) }},
}

// quota returns the resource's quota in the fields of a Namespace, and whether there is one.
func (r resource) quota(namespace api.Fields) (float64, bool) {
	path := "spec.quota." + r.name
	return float64(r.read(namespace, path)), namespace.Has(path)
}

func (r resource) text(amount float64) string { return r.format(int64(min(amount, math.MaxInt64/2))) }

// usage is the amount of each resource that counts against a quota. The numbers are floats, so that no spec can overflow them.
type usage [len(resources)]struct {
	amount float64
	// unlimited is the number of containers or volumes without a limit for the resource.
	unlimited float64
}

func (u usage) plus(other usage, times float64) usage {
	for i := range u {
		u[i].amount += other[i].amount * times
		u[i].unlimited += other[i].unlimited * times
	}
	return u
}

func (u usage) max(other usage) usage {
	for i := range u {
		u[i].amount, u[i].unlimited = max(u[i].amount, other[i].amount), max(u[i].unlimited, other[i].unlimited)
	}
	return u
}

// counted are the kinds that have a usage.
var counted = []string{"Deployment", "Job", "Pod", "Volume"}

// ledger computes the usage of a namespace's objects.
type ledger struct {
	cluster lifecycle.Cluster
	// objects are the live objects that count by themselves. pods are the unfinished pods of those, by their parent.
	objects []*lifecycle.Object
	pods    map[string][]*lifecycle.Object
}

var byNamespace = lifecycle.Index{Name: "namespaces", Terms: func(o *lifecycle.Object) []string { return []string{o.Key.Namespace} }}

func newLedger(c lifecycle.Cluster, namespace string) ledger {
	l := ledger{cluster: c, pods: map[string][]*lifecycle.Object{}}
	parents := map[string]bool{}
	for _, kind := range counted { // parents come before pods
		for _, o := range byNamespace.Find(c, kind, namespace) {
			parents[o.Key.String()] = true
			switch parent := o.Fields.String("spec.parent.object"); {
			case o.Deleted:
			case kind != "Pod" || !parents[parent]:
				l.objects = append(l.objects, o)
			case !pod.Finished(o, c):
				l.pods[parent] = append(l.pods[parent], o)
			}
		}
	}
	return l
}

func (l ledger) total() (sum usage) {
	for _, o := range l.objects {
		sum = sum.plus(l.usage(o.Key, o.Fields), 1)
	}
	return sum
}

// usage returns the usage of an object with the given fields, which include their defaults. Nil fields have none.
func (l ledger) usage(key api.Key, f api.Fields) (u usage) {
	switch {
	case f == nil:
		return u
	case key.Kind == "Volume" && f.Bool("spec.implicit") && !f.Has("spec.size"): // like the other files that a container writes
		return u
	case key.Kind == "Volume" && !f.Has("spec.size"):
		u[disk].unlimited = 1
		return u
	case key.Kind == "Volume":
		u[disk].amount = float64(f.Bytes("spec.size")) * float64(1+f.Int("spec.copies"))
		return u
	}

	each := onePod(f)
	for _, child := range l.pods[key.String()] { // pods of an earlier revision keep their limits until they are replaced
		earlier := onePod(child.Fields)
		each[cpu].amount = max(each[cpu].amount, earlier[cpu].amount)
		each[memory].amount = max(each[memory].amount, earlier[memory].amount)
	}
	for _, spec := range l.earlierSpecs(key, f) {
		each = each.max(onePod(spec))
	}
	return u.plus(each, float64(l.count(key, f)))
}

// earlierSpecs returns the specs from which a deployment that is rolled out only in part may make pods.
func (l ledger) earlierSpecs(key api.Key, f api.Fields) []api.Fields {
	o, exists := l.cluster.Object(key)
	whole := f.Int(deployment.FieldPercent) == 100 && !f.Bool(deployment.FieldPaused)
	if !exists || o.Deleted || key.Kind != "Deployment" || whole {
		return nil
	}

	specs := []api.Fields{o.Fields, o.Revisions.Before}
	fallback := o.Select("status.previous").Int("status.previous")
	for _, r := range o.Revisions.Older {
		if int64(r.Number) == fallback {
			specs = append(specs, r.Fields)
		}
	}
	return specs
}

func onePod(f api.Fields) (u usage) {
	u[pods].amount = 1
	for _, container := range f.Keys("spec.containers") {
		for _, i := range []int{cpu, memory} {
			path := resourcesOf(container) + resources[i].name
			u[i].amount += float64(resources[i].read(f, path))
			if !f.Has(path) {
				u[i].unlimited++
			}
		}
	}
	return u
}

// count returns the number of pods that an object runs at once.
func (l ledger) count(key api.Key, f api.Fields) (n int64) {
	switch {
	case key.Kind == "Pod":
		return 1
	case key.Kind == "Job": // a run keeps the pods that it began with
		return max(min(f.Int("spec.parallel"), f.Int("spec.completions")), int64(len(l.pods[key.String()])))
	case key.Kind != "Deployment":
		return 0
	case f.Bool("spec.perMachine"):
		for _, m := range l.cluster.Objects("Machine") {
			if l.cluster.Belongs(m.Key.Name) && pool.Mismatch(f, m) == "" && pod.Barred(l.cluster, key.Namespace, f, m.Key.Name) == "" {
				n++
			}
		}
		return n
	}

	if o, exists := l.cluster.Object(key); exists && f.Has("spec.scaling") {
		path := api.LoopStatus(f.String("spec.scaling")) + ".replicas"
		n = o.Select(path).Int(path)
	}
	return max(n, f.Int("spec.replicas"), f.Int("spec.scale.max")) // so no load can exceed a quota
}
