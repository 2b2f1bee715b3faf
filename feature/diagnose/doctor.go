package diagnose

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// Doctor returns the problems of this machine, self, that keep the cluster from working. With alone, it neither synchronizes the
// board nor searches the history for credentials.
func (n Inspector) Doctor(ctx context.Context, self string, alone bool) (found []finding.Finding, err error) {
	err = n.Board.Refresh(ctx, observe.Scope{Machines: []string{self}})
	if err == nil && !alone {
		err = n.Board.Synchronize(ctx)
	}
	if err != nil {
		return nil, err
	}

	zones, err := n.Zones.Findings(ctx)
	if err != nil {
		return nil, err
	}

	var leaks []finding.Finding
	if !alone {
		leaks, err = ExposureFinder{Read: n.Read, Value: n.Value}.Findings(ctx)
	}
	if err != nil {
		return nil, err
	}

	own := n.Board.Own(self)
	err = n.Read(ctx, func(c *peer.Core) *api.Error {
		found = slices.DeleteFunc(own, func(f finding.Finding) bool { return !concernsDoctor(c.Catalog(), f) })
		found = append(found, observe.ForDoctor(slices.Concat(zones, leaks))...)
		if n.Present != nil && !n.Present() {
			return nil // this machine has cut itself off, so it can't judge the quorum
		}
		for _, lost := range observe.ForDoctor(explain.New(c, explain.Input{Now: time.Now()}).NoQuorum()) {
			lost.Topic = "quorum"
			found = append(found, lost)
		}
		return nil
	})
	return found, err
}

// concernsDoctor leaves out evidence, and the troubles of programs, which are not the machine's.
func concernsDoctor(catalog *api.Catalog, f finding.Finding) bool {
	table := catalog.Table(f.Object.Kind)
	if table.HasContainers || f.Layer != finding.Harm {
		return false
	}
	return table.IsMachine || f.Severity != finding.Notice
}
