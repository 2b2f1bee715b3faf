package server_test

import (
	"fmt"
	"math"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

// application returns the documents of a deployment with a pending pod, and of its secret, service, site and Allow.
func application(i int) []string {
	name := fmt.Sprint("a", i)
	labels := "{project: shop, app: " + name + "}"
	return []string{
		workload("Deployment shop/"+name, "ports: {http: 80}, mounts: {s: {path: /s, secret: "+name+"}}", "labels: "+labels, "require: {a: b}"),
		object("Secret shop/"+name, "generate: {password: 32}"),
		object("Service shop/"+name, "select: "+labels+", ports: {http: {port: 80}}"),
		object("Site shop/"+name, "hosts: ["+name+".test], to: '"+name+":http'"),
		object("Allow shop/"+name, "from: {labels: {app: a0}}, to: {labels: "+labels+"}"),
	}
}

// leastAllocations returns the least of several counts, since other goroutines count too.
func leastAllocations(t *testing.T, call func() (any, error)) float64 {
	least := math.Inf(1)
	for range 2 {
		least = min(least, testing.AllocsPerRun(1, func() {
			_, err := call()
			must(t, err)
		}))
	}
	return least
}

func TestCommandsGrowOnlyWithWhatTheyShow(t *testing.T) {
	m, ctx := newMachine(t), t.Context()
	count := 0
	var all []string
	add := func(n int) (any, error) {
		var documents []string
		for range n {
			documents = append(documents, application(count)...)
			count++
		}
		all = append(all, documents...)
		return m.admin.write(m.request(documents...)), nil
	}
	why := func(kind string) func() (any, error) {
		return func() (any, error) {
			return m.admin.Why(ctx, &apiv1.WhyRequest{Key: &apiv1.Key{Kind: kind, Namespace: "shop", Name: "a9"}})
		}
	}
	commands := []struct {
		name   string
		factor float64 // the limit, for ten times the applications
		call   func() (any, error)
	}{
		{"why of a site", 1.3, why("Site")},
		{"why of a secret", 1.3, why("Secret")},
		{"status", 12, func() (any, error) { return m.admin.Status(ctx, &apiv1.StatusRequest{}) }},
		{"get sites", 12, func() (any, error) { return m.admin.Get(ctx, &apiv1.GetRequest{Kind: "Site"}) }},
		{"a plan of all", 11, func() (any, error) { return m.admin.Plan(ctx, m.request(all...)) }},
		{"one more application", 1.3, func() (any, error) { return add(1) }},
	}
	measure := func(size int) (counts []float64) {
		_, _ = add(size - count)
		for _, c := range commands {
			counts = append(counts, leastAllocations(t, c.call))
		}
		return counts
	}

	few, many := measure(20), measure(200)
	for i, c := range commands {
		t.Logf("%s: %v allocations beside 20 applications, and %v beside 200", c.name, few[i], many[i])
		if many[i] > c.factor*few[i] {
			t.Errorf("%s grows more than %v times", c.name, c.factor)
		}
	}

	status, err := m.admin.Status(ctx, &apiv1.StatusRequest{Key: &apiv1.Key{Namespace: "shop"}})
	must(t, err)
	if objects, causes := len(status.GetObjects()), len(status.GetProblems()); objects != 6*count || causes != count {
		t.Errorf("the status of %d applications has %d objects and %d causes", count, objects, causes)
	}
}

func TestAHistoryWithDiffsIsLinear(t *testing.T) {
	m := newMachine(t)
	revisions := 0
	measure := func(size int) float64 {
		for ; revisions < size; revisions++ {
			_, err := m.admin.Apply(t.Context(), m.request(object("Service shop/web", fmt.Sprintf("select: {app: a%d}", revisions))))
			must(t, err)
		}
		req := &apiv1.HistoryRequest{Key: &apiv1.Key{Kind: "Service", Namespace: "shop", Name: "web"}, Diff: true}
		return leastAllocations(t, func() (any, error) { return m.admin.History(t.Context(), req) })
	}

	if few, many := measure(20), measure(200); many > 12*few {
		t.Errorf("%v allocations for 20 revisions, and %v for 200", few, many)
	}
}

func TestAHistoryEvaluatesNoPod(t *testing.T) {
	m := newMachine(t)
	measure := func(name string, replicas int) float64 {
		m.admin.write(m.request(workload("Deployment shop/"+name, "ports: {http: 80}", fmt.Sprint("replicas: ", replicas), "require: {a: b}")))
		req := &apiv1.HistoryRequest{Key: &apiv1.Key{Kind: "Deployment", Namespace: "shop", Name: name}}
		return leastAllocations(t, func() (any, error) { return m.admin.History(t.Context(), req) })
	}

	if few, many := measure("small", 1), measure("large", 50); many > 1.5*few {
		t.Errorf("%v allocations for a deployment with one pod, and %v for one with 50", few, many)
	}
}

func TestAPlanPlacesNoVolumesOfOtherProjects(t *testing.T) {
	m := newMachine(t)
	count := 0
	measure := func(size int) float64 {
		var documents []string
		for ; count < size; count++ {
			documents = append(documents, object(fmt.Sprint("Volume shop/v", count), "type: directory"))
		}
		m.admin.write(m.request(documents...))

		req := m.request(object("Volume blog/posts", "type: directory"))
		return leastAllocations(t, func() (any, error) { return m.admin.Plan(t.Context(), req) })
	}

	if few, many := measure(4), measure(40); many > 1.5*few {
		t.Errorf("%v allocations beside 4 volumes, and %v beside 40", few, many)
	}
}
