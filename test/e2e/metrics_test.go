//go:build system

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/sim/lab"
)

// measured has one object of each kind that has metrics. The deployment's port metrics is served by the test.
var measured = fmt.Sprintf(`kind: Deployment
name: gauged
spec:
  replicas: 1
  containers:
    app:
      image: %[1]s
      args: [--allocate, "20971520", --listen, "[::]:8080"]
      ports: {http: 8080, metrics: %[2]d}
      mounts: {data: {path: /data}}
      resources: {memory: 64Mi}
  volumes: {data: {copies: 1, every: 10s}}
---
kind: Site
name: gauged
spec: {hosts: [gauged.test], to: "gauged:http", tls: {secret: gauged}}
---
kind: Site
name: plain
spec: {hosts: [plain.test], to: "gauged:http"}
---
kind: Job
name: flop
spec:
  containers: {app: {image: %[1]s, args: [--exit-code, "3", --exit-after, 0s]}}
---
kind: Pod
name: glutton
spec:
  containers: {app: {image: %[1]s, args: [--allocate, "209715200"], resources: {memory: 16Mi}}}
`, helloImage, appPort)

// runMeasured applies measured, and returns the deployment's pod once a visitor has reached it ten times.
func (c *cluster) runMeasured(t *testing.T) seen {
	t.Helper()
	c.remove(t, "site/gauged", "site/plain", "secret/gauged", "deployment/gauged", "volume/gauged-0-data", "job/flop", "pod/glutton")
	c.setSecret(t, "gauged", "pem", certificateUntil(t, "gauged.test", time.Unix(4e9, 0)))
	c.apply(t, 1, "alice", measured)
	pod := c.awaitReady(t, 1, c.awaitReady(t, 1, "deployment/gauged").status("slots.0.pod"))

	visitor, answered := c.outsider(t).client(80), 0
	until(t, "the site answers ten times", func() bool {
		if got, err := visitor.Get("http://plain.test/"); err == nil {
			got.Body.Close()
			if got.StatusCode == http.StatusOK {
				answered++
			}
		}
		return answered == 10
	})
	return pod
}

// allowMetrics sets who may read the metrics of machine n. Without entries, it closes the port.
func (c *cluster) allowMetrics(t *testing.T, n int, entries ...string) {
	t.Helper()
	machine := &apiv1.Key{Kind: "Machine", Name: lab.Name(n)}
	edit := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: machine, Unset: []string{"spec.metrics.allow"}}
	if len(entries) > 0 {
		edit.Unset, edit.Fields = nil, map[string]string{"spec.metrics.allow": api.List(entries...)}
	}
	_, err := c.lab.Client(1).Apply(context.WithoutCancel(t.Context()), &apiv1.ApplyRequest{Author: "alice", Edits: []*apiv1.Edit{edit}})
	check(t, err)
}

func (c *cluster) metricsURL(n int, path string) string {
	return "http://" + netip.AddrPortFrom(c.lab.Address(n), 7948).String() + path
}

// startPrometheus runs Prometheus in the network of m1, with the example's files, and returns a function that waits for a query's value.
func (c *cluster) startPrometheus(t *testing.T) (await func(query, want string)) {
	dir := t.TempDir()
	example := string(readFile(t, "../../examples/metrics/prometheus.yml"))
	config := strings.NewReplacer("192.0.2.1", c.lab.Address(2).String(), "15s", "1s").Replace(example)
	check(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600))
	check(t, os.WriteFile(filepath.Join(dir, "rules.yml"), readFile(t, "../../examples/metrics/rules.yml"), 0o600))

	server := exec.CommandContext(t.Context(), "prometheus",
		"--config.file", dir+"/prometheus.yml", "--storage.tsdb.path", dir+"/data", "--web.listen-address", "127.0.0.1:9090")
	check(t, c.lab.Within(1, server.Start))
	t.Cleanup(func() { _ = server.Wait() }) // the context has killed it

	return func(query, want string) {
		t.Helper()
		until(t, query+" is "+want, func() bool {
			body, _ := c.getOnce(t.Context(), 1, "http://127.0.0.1:9090/api/v1/query?query="+url.QueryEscape(query))
			var got struct {
				Data struct{ Result []struct{ Value [2]any } }
			}
			return json.Unmarshal([]byte(body), &got) == nil && len(got.Data.Result) == 1 && got.Data.Result[0].Value[1] == want
		})
	}
}

func TestPrometheusScrapesThroughDiscovery(t *testing.T) {
	c := need(t)
	if _, err := exec.LookPath("prometheus"); err != nil {
		t.Skip("prometheus is not installed")
	}
	if _, err := c.getOnce(t.Context(), 1, c.metricsURL(2, "/metrics")); err == nil {
		t.Fatal("the port is open, and nobody has opened it")
	}

	for n := 1; n <= machines; n++ {
		c.allowMetrics(t, n, c.lab.Address(1).String(), netip.PrefixFrom(c.lab.Address(1), 24).Masked().String())
		t.Cleanup(func() { c.allowMetrics(t, n) })
	}
	await := c.startPrometheus(t)
	pod := c.runMeasured(t)
	pod.serveApp(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "orders_total 42") }))

	for _, q := range [][2]string{
		{`sum(up{job="starling"})`, "3"},
		{`orders_total{namespace="default", workload="gauged", machine="HOST"}`, "42"},
		{`sum(starling_machine_up)`, "3"},
		{`starling_deployment_ready_replicas{deployment="gauged", instance="m1"}`, "1"},
		{`starling_container_memory_bytes{workload="gauged", machine="HOST"} > bool 20971520`, "1"},
		{`starling_container_cpu_seconds_total{workload="gauged"} > bool 0`, "1"},
		{`starling_pod_network_sent_bytes_total{workload="gauged"} > bool 1000`, "1"},
		{`starling_container_kills_total{pod="glutton", reason="memory"} > bool 1`, "1"},
		{`starling_container_restarts_total{pod="glutton"} > bool 0`, "1"},
		{`sum(starling_route_request_duration_seconds_count{site="plain"} - starling_route_errors_total)`, "10"},
		{`min(starling_certificate_expiry_timestamp_seconds{site="gauged"})`, "4000000000"},
		{`count(starling_volume_used_bytes{volume="gauged-0-data", machine="HOST"})`, "1"},
		{`time() - max(starling_volume_copy_timestamp_seconds{volume="gauged-0-data"}) < bool 600`, "1"},
		{`starling_job_failed{workload="flop"}`, "1"},
		{`min(ALERTS{alertname="StarlingFinding", kind="Pod", name="glutton"})`, "1"},
	} {
		await(strings.ReplaceAll(q[0], "HOST", pod.status("machine")), q[1])
	}

	for n := 1; n <= 2; n++ { // with the metrics of the cluster, and without
		text, err := c.getOnce(t.Context(), 1, c.metricsURL(n, "/metrics"))
		check(t, err)
		lint := exec.CommandContext(t.Context(), "promtool", "check", "metrics")
		lint.Stdin = strings.NewReader(text + "\n")
		if printed, err := lint.CombinedOutput(); err != nil {
			t.Errorf("promtool refuses the metrics of m%d: %v\n%s", n, err, printed)
		}
	}

	c.allowMetrics(t, 1)
	await(`starling_deployment_ready_replicas{deployment="gauged", instance="m2"}`, "1")
	await(`sum(starling_machine_up)`, "3")
	await(`count(up{job="starling"})`, "2")

	// The range has the address of m3, and so that of its pods' IPv4 traffic.
	refusal, _ := c.getOnce(t.Context(), 3, c.metricsURL(2, "/metrics"))
	says(t, refusal, c.lab.Address(3).String()+" may not read")
}

func TestPodReadsMetricsOnlyIfItsNamespaceMay(t *testing.T) {
	c := need(t)
	c.remove(t, "scraper")
	c.apply(t, 1, "alice", podSpec{name: "scraper", args: serve, require: "node.hostname: m1"}.String())
	c.awaitReady(t, 1, "scraper")

	const discovery = "http://m2.machine.cluster:7948/discover/machines"
	c.allowMetrics(t, 2, "::/0", "namespace/other")
	t.Cleanup(func() { c.allowMetrics(t, 2) })
	c.awaitFetch(t, "scraper", discovery, "403")

	c.allowMetrics(t, 2, "namespace/default")
	c.awaitFetch(t, "scraper", discovery, `"instance":"m2"`)
	target := regexp.MustCompile(`\[[0-9a-f:]+\]:7948`).FindString(c.fetch(t, "scraper", discovery))
	c.awaitFetch(t, "scraper", "http://"+target+"/metrics", "starling_objects")
}

func TestTakenPortOfMetricsIsAFinding(t *testing.T) {
	c := need(t)
	var other net.Listener
	check(t, c.lab.Within(2, func() (err error) {
		other, err = net.Listen("tcp", ":7948")
		return err
	}))
	defer other.Close()

	for n := 2; n <= 3; n++ {
		c.allowMetrics(t, n, "127.0.0.1")
		t.Cleanup(func() { c.allowMetrics(t, n) })
	}
	awaitMetric := func(n int, want string) {
		until(t, lab.Name(n)+" serves "+want, func() bool {
			text, _ := c.getOnce(t.Context(), n, "http://127.0.0.1:7948/metrics")
			return strings.Contains(text, want)
		})
	}
	c.awaitSaid(t, 1, "the port for metrics can't be opened", "why", "machine/m2")
	awaitMetric(3, `name="m2",check="metrics"} 1`)

	other.Close()
	awaitMetric(2, `starling_reporter{machine="m2"} 1`)
	awaitMetric(3, `starling_reporter{machine="m3"} 0`)
}

// seriesOf returns the series of an object by name, as m3 sees them. "" is the cluster.
func (c *cluster) seriesOf(t *testing.T, key string, since time.Time) map[string][]float64 {
	t.Helper()
	req := &apiv1.SeriesRequest{SinceMs: since.UnixMilli()}
	if key != "" {
		k := keyOf(t, key)
		req.Key = &apiv1.Key{Kind: k.Kind, Namespace: k.Namespace, Name: k.Name}
	}
	got, err := c.lab.Client(3).Series(t.Context(), req)
	check(t, err)

	series := map[string][]float64{}
	for _, s := range got.GetSeries() {
		series[s.GetName()] = s.GetValues()
	}
	return series
}

func TestChartsOutliveThePodAndThePeer(t *testing.T) {
	c := need(t)
	began := time.Now()
	running := c.runMeasured(t)
	c.remove(t, "job/chore") // it keeps running, since a pod that ends between two readings has no figures
	c.apply(t, 1, "alice", fmt.Sprintf(`{kind: Job, name: chore, spec: {containers: {app: {image: %q}}}}`, helloImage))
	pod, host := "pod/"+running.GetObject().GetKey().GetName(), int(running.status("machine")[1]-'0')
	awaitAbove := func(key, name string, least float64, since time.Time) {
		t.Helper()
		until(t, fmt.Sprintf("%s of %q exceeds %g", name, key, least), func() bool {
			return slices.ContainsFunc(c.seriesOf(t, key, since)[name], func(v float64) bool { return v > least })
		})
	}

	for _, want := range []struct {
		key, name string
		least     float64
	}{
		{pod, "memory", 20 << 20}, {pod, "cpu", 0}, {"deployment/gauged", "sent", 0}, {"deployment/gauged", "requests", 0},
		{"site/plain", "latency_p99", 0}, {"volume/gauged-0-data", "disk_used", -1}, {"pod/glutton", "restarts", 0}, {"job/chore", "memory", 0},
		{"machine/m1", "disk_size", 0}, {"machine/m1", "received", 0}, {"", "requests", 0}, {"", "cpu", 0},
	} {
		awaitAbove(want.key, want.name, want.least, began)
	}
	names := slices.Sorted(maps.Keys(c.seriesOf(t, "site/plain", began)))
	if strings.Join(names, " ") != "errors latency_p50 latency_p99 requests" {
		t.Errorf("a site has the series %v", names)
	}

	until(t, "a step with the pod has ended", func() bool { // the mean of the present one falls when the pod goes
		memory := c.seriesOf(t, "deployment/gauged", began)["memory"]
		return slices.ContainsFunc(memory[:len(memory)-1], func(v float64) bool { return v > 20<<20 })
	})
	c.must(t, 1, "scale", "gauged", "0")
	c.awaitGone(t, 1, pod)
	check(t, c.lab.Stop(host))
	check(t, c.lab.Start(t.Context(), host))
	awaitAbove("deployment/gauged", "memory", 20<<20, began)
	awaitAbove("deployment/gauged", "memory", 0, began.Add(-24*time.Hour))

	says(t, c.must(t, 3, "top", "--for", "200ms"), "NET IN", "DISK WRITE", "\nMACHINE ", "\nm3 ")
}
