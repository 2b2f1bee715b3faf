package daemon

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/follower"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/internal/telemetry/history"
	"starling.dev/starling/internal/telemetry/usage"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/netstack/linux/firewall"
	"starling.dev/starling/volumes"
)

func newMeter(d *Daemon) *usage.Meter {
	return usage.NewMeter(usage.Config{
		Core: d.core, Scope: d.cfg.Namespace, Data: d.cfg.Data, Uplink: d.network.Uplink, Traffic: follower.Traffic(d.follower),
		Address:    d.facts.address.Load,
		History:    history.New(filepath.Join(d.cfg.Data, history.Dir)),
		VolumeSize: func(key api.Key, version string) (int64, error) { return volumes.Used(d.volumes, key, version) },
	})
}

// historyCheck reports that the history of usage can't be written.
func historyCheck(d *Daemon) observe.Check {
	return observe.Check{Name: "the history of usage", Every: time.Minute, Run: func(context.Context) ([]*apiv1.Finding, error) {
		err := d.meter.History().Fault()
		if dropped := d.meter.History().Dropped(); err == nil && dropped > 0 {
			return []*apiv1.Finding{{
				What: "history", Severity: finding.Notice.String(),
				Rule:   fmt.Sprintf("the history of usage has no room for %d series of workloads, sites and volumes, so charts have gaps", dropped),
				Remedy: "run fewer workloads, or keep their figures in Prometheus; see docs/guide/metrics.md",
			}}, nil
		}
		if err == nil {
			return nil, nil
		}
		return []*apiv1.Finding{{
			What: "history", Severity: finding.Notice.String(),
			Rule:   fmt.Sprintf("the history of usage can't be saved, so charts have gaps: %v", err),
			Remedy: fmt.Sprintf("free some space, or remove %s; the next write is within five minutes", filepath.Join(d.cfg.Data, history.Dir)),
		}}, nil
	}}
}

// loadCheck reports what keeps all processors busy.
func loadCheck(d *Daemon) observe.Check {
	return observe.Check{Name: "the load of the machine", Every: time.Hour, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		load, err := d.meter.Load(ctx)
		return append(checks.Busy(d.home.selfKey().Name, checks.Load(load)), checks.Computing(checks.Load(load))...), err
	}}
}

// metricsCheck reports that the port for metrics can't be opened. The port is built after the checks.
func metricsCheck(d *Daemon) observe.Check {
	return observe.Check{Name: "the port for metrics", Every: 10 * time.Second, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		return d.metrics.Findings(ctx)
	}}
}

// metricsPorts returns the ports that a firewall must open for the readers of metrics. A range stands for any one of its addresses.
func metricsPorts(settings machine.Metrics) (list []firewall.Port) {
	for _, r := range settings.Ranges {
		port := firewall.Port{Protocol: "tcp", Number: settings.Port, Address: netip.IPv6Unspecified(), Readers: firewall.Outside}
		if r.Addr().Is4() {
			port.Address = netip.IPv4Unspecified()
		}
		if r.IsSingleIP() {
			port.From = r.Addr()
		}
		if !r.Addr().IsLoopback() {
			list = append(list, port)
		}
	}

	if len(settings.Namespaces) > 0 {
		list = append(list, firewall.Port{Protocol: "tcp", Number: settings.Port, Readers: firewall.Pods})
	}
	return list
}
