package daemon

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/follower"
	"starling.dev/starling/internal/finding"
	"starling.dev/starling/internal/history"
	"starling.dev/starling/internal/machine/observe"
	"starling.dev/starling/internal/machine/usage"
	"starling.dev/starling/oci"
)

func newMeter(d *Daemon) *usage.Meter {
	return usage.NewMeter(usage.Config{
		Core: d.core, Scope: d.cfg.Namespace, Data: d.cfg.Data, Uplink: d.network.Uplink, Traffic: follower.Traffic(d.follower),
		History: history.New(filepath.Join(d.cfg.Data, history.Dir)),
		VolumeSize: func(ctx context.Context, key api.Key, version string, size int64) (int64, error) {
			known, err := d.volumes.Usage(key, version, size)
			if err != nil || size > 0 {
				return known.Used, err
			}
			files, err := oci.DiskUse(ctx, known.Dir)
			return files.Bytes, err
		},
	})
}

// historyCheck reports that the history of usage can't be written.
func historyCheck(d *Daemon) observe.Check {
	return observe.Check{Name: "the history of usage", Every: time.Minute, Run: func(context.Context) ([]*apiv1.Finding, error) {
		err := d.meter.History().Fault()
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
