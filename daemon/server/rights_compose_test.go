package server_test

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/compose"
	"starling.dev/starling/kinds/pod"
)

func TestAComposeFileDoesWithoutTheLoopbackPortOfAHiddenNamespace(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(workload("Deployment blog/db", "ports: {sql: 5432}, loopbackPorts: {sql: 5432}"))
	const file = `services: {db: {image: postgres, ports: ["127.0.0.1:5432:5432", "127.0.0.1:9187:9187"]}}`
	project, err := compose.ReadText(t.Context(), file, "", compose.Options{Name: "shop"})
	must(t, err)

	_, err = project.Track(t.Context(), m.operator("shop"), false)
	must(t, err)

	ports := pod.LoopbackPorts(project.Objects[api.Key{Kind: "Deployment", Namespace: "shop", Name: "db"}])
	if len(ports) != 1 || ports[0].Host != 9187 {
		t.Errorf("the project has the ports %v at 127.0.0.1; want only 9187", ports)
	}
	if got, want := fmt.Sprint(project.Omitted), "5432 is taken by another namespace"; !strings.Contains(got, want) {
		t.Errorf("it leaves out %s; want %q", got, want)
	}
}
