package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// pods returns the pods of a namespace.
func (s scenario) pods(namespace string) []*lifecycle.Object {
	return slices.DeleteFunc(slices.Clone(s.running()[0].core.Objects("Pod")), func(o *lifecycle.Object) bool {
		return o.Key.Namespace != namespace || o.Deleted
	})
}

// placement returns the machine of each pod of a namespace whose containers have started.
func (s scenario) placement(namespace string) map[string]string {
	s.t.Helper()
	if s.violation != nil {
		s.t.Fatal(s.violation)
	}
	on := map[string]string{}
	for _, o := range s.pods(namespace) {
		if r := o.Results["container"]; r.Phase == lifecycle.PhaseDone {
			on[o.Key.Name] = r.Executor
		}
	}
	return on
}

func (s scenario) wantApart(namespace string, pods int) {
	s.t.Helper()
	on := s.placement(namespace)
	if machines := slices.Compact(slices.Sorted(maps.Values(on))); len(on) != pods || len(machines) != pods {
		s.t.Errorf("%s: want %d pods on a machine each: %v", namespace, pods, on)
	}
}

// members returns three objects of a kind. $n in the spec is the number of each.
func members(kind, namespace, spec string) (text string) {
	for _, n := range []string{"1", "2", "3"} {
		text += fmt.Sprintf("---\n{kind: %s, namespace: %s, name: node%s, spec: {%s}}\n", kind, namespace, n, strings.ReplaceAll(spec, "$n", n))
	}
	return text
}

const ownVolume = `volumes: {data: {type: directory}}, containers: {app: {image: "localhost/hello:1", mounts: {data: {path: /data}}}}`

func TestMembersOfAClusterGetAMachineEach(t *testing.T) {
	for name, specs := range map[string]func(namespace string) string{
		"deployments": func(ns string) string { return members("Deployment", ns, plain) },
		"pods":        func(ns string) string { return members("Pod", ns, plain) },
		"declared":    func(ns string) string { return members("Deployment", ns, ownVolume) },
		"mounted": func(ns string) string {
			volumes := strings.ReplaceAll(members("Volume", ns, ""), "name: node", "name: data")
			return volumes + members("Deployment", ns, strings.Replace(mounting, "volume: data", "volume: data$n", 1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 3, "{kind: Pod, name: other, spec: {"+plain+"}}")
			for project := range 4 {
				namespace := fmt.Sprint("project", project)
				s.apply(s.machines[project%3], specs(namespace))
				s.wantApart(namespace, 3)
			}
		})
	}
}

func TestRunningPodsStayWhenKinArrive(t *testing.T) {
	s := newScenario(t, 1, members("Deployment", "db", plain))
	before := s.placement("db")
	s.join()
	s.runFor(time.Minute)
	s.apply(s.machines[0], "{kind: Pod, namespace: db, name: late, spec: {"+plain+"}}")

	before["late"] = s.machines[1].name
	if now := s.placement("db"); len(now) != 4 || !maps.Equal(now, before) {
		t.Errorf("the pods are on %v, want %v", now, before)
	}
}

func TestPodsThatMustStayApartWaitForAMachine(t *testing.T) {
	for name, spec := range map[string]string{"plain": plain, "with volumes": ownVolume} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 2, members("Deployment", "db", "apart: etcd, "+spec))
			s.runFor(time.Minute)
			s.wantApart("db", 2)
			const why = "and the pods with apart: etcd need a machine each"
			if !slices.ContainsFunc(s.pods("db"), func(o *lifecycle.Object) bool { return strings.Contains(o.Results["schedule"].Message, why) }) {
				t.Errorf("no pod says %q", why)
			}

			s.join()
			s.runFor(3 * time.Minute)
			s.wantApart("db", 3)
		})
	}
}

// Three peers choose the same machine at the same moment.
func TestMachineAdmitsOnePodOfAGroup(t *testing.T) {
	s := newScenario(t, 3, "{kind: Pod, name: other, spec: {"+plain+"}}")
	on := s.machines[0].name
	s.apply(s.machines[1], members("Pod", "db", "apart: etcd, require: {node.hostname: "+on+"}, "+plain))
	s.runFor(time.Minute)
	s.wantApart("db", 1)
}

func TestPodsPartWhenToldToAndStillRollOut(t *testing.T) {
	const web = "{kind: Deployment, namespace: db, name: web, spec: {replicas: 3, surge: 0, unavailable: 1, %s}}"
	s := newScenario(t, 1, fmt.Sprintf(web, plain))
	for range 2 {
		s.join()
		s.runFor(time.Minute)
	}
	for _, spec := range []string{plain, `containers: {app: {image: "localhost/hello:1", args: [new]}}`} {
		s.apply(s.machines[0], fmt.Sprintf(web, "apart: web, "+spec))
		s.runFor(2 * time.Minute)
		s.wantApart("db", 3)
	}
	for _, o := range s.pods("db") {
		if !o.Fields.Has("spec.containers.app.args") {
			t.Errorf("%s was not updated", o.Key)
		}
	}
}

func TestStopAndStartKeepAddresses(t *testing.T) {
	s := newScenario(t, 3, `{kind: Deployment, namespace: shop, name: web,
  spec: {replicas: 2, network: {alias: true}, containers: {app: {image: "localhost/hello:1", ports: {http: 80}}}}}`)
	addresses := func() []string {
		web := s.running()[0].core.Objects("Deployment")[0]
		list := []string{web.Status().String("status.address"), alias.Of(web).String()}
		for _, o := range s.pods("shop") {
			list = append(list, alias.Of(o).String())
		}
		return list
	}
	switchTo := func(target string) {
		key := api.Key{Kind: "Deployment", Namespace: "shop", Name: "web"}
		s.write(s.machines[1], peer.Edit{Kind: peer.EditSwitch, Key: key, Switch: peer.Switch{Target: target}})
		s.runFor(time.Minute)
	}

	before := addresses()
	switchTo(api.TargetStopped)
	if len(before) != 4 || len(s.pods("shop")) != 0 {
		t.Fatalf("had %v, and has %v while it is stopped", before, addresses())
	}
	switchTo(api.TargetReady)
	if now := addresses(); !slices.Equal(now, before) {
		t.Errorf("had %v, and has %v", before, now)
	}
}

func TestPodOfADeadMachineStaysApart(t *testing.T) {
	s := newScenario(t, 5, members("Deployment", "db", "apart: etcd, "+plain))
	for range 2 {
		s.hosts()[0].cutPower()
		s.runFor(3 * time.Minute)
		s.wantApart("db", 3)
	}
	if n := len(s.hosts()); n != 3 {
		t.Errorf("%d pods run", n)
	}
}
