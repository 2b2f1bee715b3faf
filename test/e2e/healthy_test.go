//go:build system

package e2e

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
)

func TestHealthyWorkloadsRaiseNoAlarm(t *testing.T) {
	c, _ := newLab(t, built.peer, 1)
	c.boot(t)
	hook, browser := c.receiver(t), c.outsider(t).client(80)
	browser.Timeout = patience
	browser.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

	workloads := healthyWorkloads(t)
	c.startHealthy(t, workloads)
	c.setSecret(t, "hook", "url", hook.url)
	c.apply(t, 1, "alice", alertSpec("default", "ops", "")) // only now, since its wait is shorter than a start

	var browsing sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	defer browsing.Wait()
	defer cancel()
	for _, w := range workloads {
		if len(w.Visits) > 0 {
			browsing.Go(func() { w.browse(ctx, t, browser) })
		}
	}

	alarms := falseAlarms{found: map[string]string{}}
	defer alarms.report(t)
	for range 15 { // the slowest of the machine's checks of workloads runs once a minute
		syncs.After(ctx, 5*time.Second)
		alarms.collect(t, c.must(t, 1, "status", "-o", "json"))
	}
	for _, key := range strings.Fields(c.must(t, 1, "get", "-o", "name")) {
		if !strings.HasPrefix(key, "pod/") { // its parent shows its findings, and that of a job may be gone by now
			alarms.collect(t, c.must(t, 1, "why", key, "-o", "json"))
		}
	}
	for _, w := range workloads {
		for command, text := range w.Proof {
			until(t, command+" "+w.key()+" says "+text, func() bool {
				return strings.Contains(c.ask(t, 1, "", append(strings.Fields(command), w.key())...).out, text)
			})
		}
	}

	says(t, c.must(t, 1, "alert", "test", "ops"), "has accepted it")
	for _, p := range hook.news("alert/ops", "") {
		alarms.found["alert for "+p.ID] = p.Cause
	}
}

// startHealthy applies the workloads, and waits until the deployments are ready.
func (c *cluster) startHealthy(t *testing.T, workloads []healthyWorkload) {
	t.Helper()
	var specs []string
	for _, w := range workloads {
		specs = append(specs, w.documents(t)...)
	}
	c.apply(t, 1, "alice", strings.Join(specs, "\n---\n"))

	for _, w := range workloads {
		if w.kind() == "Deployment" {
			c.must(t, 1, "wait", w.key(), "--timeout", "75s")
		}
		if w.Then != "" {
			c.must(t, 1, append(strings.Fields(w.Then), w.key())...)
		}
	}
}

// falseAlarms collects the findings that a healthy workload must not have.
type falseAlarms struct {
	found  map[string]string // the latest sentence of each, so that it is reported once
	quoted bool              // whether any finding has quoted output
}

// collect reads the JSON of status or why.
func (a *falseAlarms) collect(t *testing.T, printed string) {
	t.Helper()
	type remark struct {
		What, Code, Severity, Rule, Remedy string
		Figures                            map[string]string
	}
	var got struct {
		Cause    remark
		Findings []remark
		Objects  []struct{ Findings []remark }
		Problems []struct{ Finding remark }
	}
	check(t, json.Unmarshal([]byte(printed), &got))

	all := append([]remark{got.Cause}, got.Findings...)
	for _, o := range got.Objects {
		all = append(all, o.Findings...)
	}
	for _, p := range got.Problems {
		all = append(all, p.Finding)
	}

	for _, f := range all {
		id, quotes := f.What+":"+f.Code, f.Figures["line"] != ""
		if f.Severity == "warning" || f.Severity == "critical" {
			a.found[f.Severity+" for "+id] = f.Rule
		}
		if quotes && f.Remedy != "" {
			a.found["advice from output for "+id] = f.Remedy
		}
		a.quoted = a.quoted || quotes
	}
}

func (a *falseAlarms) report(t *testing.T) {
	for _, id := range slices.Sorted(maps.Keys(a.found)) {
		t.Errorf("%s: %s", id, a.found[id])
	}
	if !a.quoted {
		t.Error("no finding has quoted any output, so none was checked for advice")
	}
}
