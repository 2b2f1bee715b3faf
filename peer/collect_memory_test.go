package peer

import (
	"reflect"
	"testing"
	"time"

	"starling.dev/starling/crdt"
)

// podsInMaps counts the pods among the keys of each map that v reaches through fields and pointers, by the path to the map.
func podsInMaps(v reflect.Value, path string, visited map[reflect.Value]bool, counts map[string]int) {
	if visited[v] {
		return
	}
	visited[v] = true

	switch v.Kind() {
	case reflect.Pointer:
		podsInMaps(v.Elem(), path, visited, counts)
	case reflect.Struct:
		for i := range v.NumField() {
			podsInMaps(v.Field(i), path+"."+v.Type().Field(i).Name, visited, counts)
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			if key.Type().ConvertibleTo(reflect.TypeFor[crdt.Ref]()) && key.FieldByName("Kind").String() == "Pod" {
				counts[path]++
			}
		}
	}
}

func TestNoMapKeepsTheNameOfACollectedPod(t *testing.T) {
	c := newCluster(t, 1)
	c.retention = brief
	c.restart(1)
	c.run(3 * time.Second)
	if a := c.write(1, deploy(t, "web", threePods)); a.Err != nil {
		t.Fatal(a.Err)
	}
	rolled(t, c, 2)
	c.run(time.Minute)

	counts := map[string]int{}
	podsInMaps(reflect.ValueOf(c.cores[0].core), "core", map[reflect.Value]bool{}, counts)
	if len(counts) == 0 {
		t.Fatal("no map has the pod that is left")
	}
	for path, n := range counts {
		if n > 1 {
			t.Errorf("%s has %d pods, and only one is left", path, n)
		}
	}
}
