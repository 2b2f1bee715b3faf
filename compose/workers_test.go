package compose

import (
	"cmp"
	"context"
	"maps"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

// sized is a cluster with one machine for each letter: v is a manager, m a member, and s a silent manager.
type sized struct {
	cluster
	machines string
}

func (c sized) Machines(context.Context, *apiv1.MachinesRequest) (*apiv1.MachinesResponse, error) {
	got := &apiv1.MachinesResponse{}
	for i, letter := range c.machines {
		m := &apiv1.MachineInfo{Name: "m" + api.Int(i+1), Phase: "ready", Alive: letter != 's', Rank: "manager"}
		if letter == 'm' {
			m.Rank = "member"
		}
		got.Machines = append(got.Machines, m)
	}
	return got, nil
}

// policies applies a project, and returns onLoss and restart of its service a.
func (c sized) policies(t *testing.T, services string, beside ...api.Spec) string {
	t.Helper()
	p, err := read(t, services, Options{Cluster: c, Beside: beside})
	if err == nil {
		_, err = p.Track(t.Context(), c, true)
	}
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(c.cluster, p.Objects)

	f := p.Objects[deploymentKey("a")]
	return cmp.Or(f.String(fieldOnLoss), "replace") + " " + cmp.Or(f.String("spec.restart"), "always")
}

func TestOnlyAWorkerRunsOnce(t *testing.T) {
	for settings, want := range map[string]string{
		`}`:                    "failover on-interruption",
		`restart: always}`:     "failover always",
		`restart: on-failure}`: "failover on-failure",
		`deploy: {restart_policy: {condition: any}}}`:                  "failover always",
		`healthcheck: {test: [CMD, x]}}`:                               "failover on-interruption",
		`depends_on: [b]}, b: {image: a}`:                              "failover on-interruption",
		`volumes: ["/srv/x:/x:ro"]}`:                                   "failover on-interruption",
		`volumes: ["/srv/x:/x"]}`:                                      "wait on-interruption",
		`volumes: [/data]}`:                                            "wait on-interruption",
		`deploy: {placement: {constraints: ["node.hostname == m1"]}}}`: "wait on-interruption",

		`x-on-loss: replace}`:                "replace on-interruption",
		`x-on-loss: wait, ports: ["80:80"]}`: "wait always",
		`x-on-loss: failover, volumes: ["/srv/x:/x"]}, b: {image: a, volumes: ["/srv/x:/x"]}`: "failover on-interruption",

		`ports: ["80:80"]}`:  "replace always",
		`expose: ["80-90"]}`: "replace always",
		`labels: {caddy: "http://a.test", caddy.reverse_proxy: "{{upstreams}}"}}`: "replace on-failure",
		`scale: 2}`:               "replace on-failure",
		`x-sleep: 15m}`:           "replace on-failure",
		`deploy: {mode: global}}`: "replace on-failure",
		`deploy: {update_config: {order: start-first}}}`:   "replace on-failure",
		`}, b: {image: a, depends_on: [a]}`:                "replace always",
		`}, b: {image: a, depends_on: [a], profiles: [x]}`: "replace always",
		`}, b: {image: a, network_mode: "service:a"}`:      "replace always",
	} {
		if got := (sized{cluster{}, "vvv"}).policies(t, "a: {image: a, "+settings); got != want {
			t.Errorf("%s: got %s, want %s", settings, got, want)
		}
	}

	site := api.Spec{Key: api.Key{Kind: "Site", Namespace: "p", Name: "s"}, Fields: api.Fields{"spec.to": `"a:80"`}}
	if got := (sized{cluster{}, "vvv"}).policies(t, "a: {image: a}", site); got != "replace on-failure" {
		t.Errorf("with a site beside the files: got %s", got)
	}
}

func TestAWorkerFollowsTheClusterAndItsFile(t *testing.T) {
	type apply struct{ machines, settings, want string }
	const always = "restart: always"
	for name, applies := range map[string][]apply{
		"the cluster grows and shrinks": {{"vvm", always, "wait"}, {"vvv", always, "failover"}, {"vv", always, "wait"}},
		"a machine is silent":           {{"v", always, "wait"}, {"vvs", always, "wait"}},
		"it may have ended":             {{"v", "", "wait"}, {"vvv", "", "wait"}, {"vvv", "restart: on-failure", "wait"}},
		"it is scaled":                  {{"vvv", "", "failover"}, {"vvv", "scale: 3", "replace"}, {"vvv", "", "failover"}},
		"x-on-loss leaves the file":     {{"vvv", "x-on-loss: replace", "replace"}, {"vvv", "", "failover"}},
		"it gets a volume":              {{"vvv", "", "failover"}, {"vvv", "volumes: [/data]", "wait"}},
	} {
		objects := cluster{}
		for i, a := range applies {
			got := sized{objects, a.machines}.policies(t, "a: {image: a, "+a.settings+"}")
			if !strings.HasPrefix(got, a.want) {
				t.Errorf("%s, apply %d: got %s, want %s", name, i+1, got, a.want)
			}
		}
	}
}

func TestAnUpgradeLeavesAWorkerAsItIs(t *testing.T) {
	const services = `a: {image: a}, b: {image: a, ports: ["80:80"], depends_on: [c]}, c: {image: a}, d: {image: a, scale: 2}`
	c := sized{cluster{exemption.Upgrade(): {}}, "vvv"}
	if got := c.policies(t, services); got != "replace on-failure" {
		t.Errorf("during the upgrade: got %s", got)
	}

	upgraded := kindtest.NewCluster()
	for key, f := range c.cluster {
		upgraded.All = append(upgraded.All, &lifecycle.Object{Key: key, Fields: f})
	}
	key := exemption.Key("p", exemption.RepeatedWorkers)
	c.cluster[key] = exemption.Needed(upgraded, exemption.Topics())[key]
	delete(c.cluster, exemption.Upgrade())
	if got := c.cluster[key][exemption.FieldCovers]; got != api.List("deployment/p/a") {
		t.Errorf("the exemption covers %s, want only the worker", got)
	}
	if got := c.policies(t, services); got != "replace on-failure" {
		t.Errorf("after the upgrade: got %s", got)
	}

	delete(c.cluster, key)
	if got := c.policies(t, services); got != "failover on-interruption" {
		t.Errorf("without the exemption: got %s", got)
	}
}

func TestAnOnLossThatCannotWorkIsRefused(t *testing.T) {
	for settings, want := range map[string]string{
		`x-on-loss: never`:                     `services.a.x-on-loss: "never" is not one of`,
		`x-on-loss: replace, volumes: [/data]`: "a pod with volumes can't be replaced",
		`x-on-loss: failover, x-sleep: 15m`:    "can't sleep",
	} {
		if _, err := read(t, "a: {image: a, "+settings+"}", Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", settings, err, want)
		}
	}
}
