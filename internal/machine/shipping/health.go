package shipping

import (
	"fmt"
	"sync"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/finding"
	"starling.dev/starling/internal/logs"
	"starling.dev/starling/internal/printable"
)

const (
	// failuresToReport is the number of failures in a row that make a finding. A receiver's restart causes fewer.
	failuresToReport = 3
	// lossShown is how long the finding about lost lines stays after the last loss.
	lossShown = time.Hour
)

// health is what has gone wrong with one receiver.
type health struct {
	mu       sync.Mutex
	failures int
	failing  time.Time // the first of the failures
	cause    string

	firstLoss, lastLoss time.Time
	loss, lossRemedy    string
}

// attempted records the result of an attempt to send, and returns the number of failures in a row.
func (h *health) attempted(err error) int {
	h.mu.Lock()
	defer h.mu.Unlock()

	if err == nil {
		h.failures = 0
		return 0
	}
	if h.failures == 0 {
		h.failing = time.Now()
	}
	h.failures++
	h.cause = fmt.Sprintf("%.300s", printable.Line(err.Error()))
	return h.failures
}

func (h *health) lost(what, remedy string) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if time.Since(h.lastLoss) > lossShown {
		h.firstLoss = time.Now()
	}
	h.lastLoss, h.loss, h.lossRemedy = time.Now(), what, remedy
}

func (h *health) findings(entry string) (list []*apiv1.Finding) {
	h.mu.Lock()
	defer h.mu.Unlock()

	add := func(code string, since time.Time, rule, remedy string) {
		list = append(list, &apiv1.Finding{
			What: "shipping to " + entry, Object: &apiv1.Key{Kind: "Config", Namespace: "default", Name: logs.Shipping}, Code: code,
			SinceMs: since.UnixMilli(), Rule: rule, Remedy: remedy, Figures: map[string]string{"receiver": entry},
		})
	}
	if h.failures >= failuresToReport {
		add(finding.LogShippingFailed, h.failing, "logs can't be sent: "+h.cause,
			fmt.Sprintf("repair the receiver, or correct the value %s of config/%s; the lines wait meanwhile", entry, logs.Shipping))
	}
	if time.Since(h.lastLoss) <= lossShown {
		add(finding.LogLinesLost, h.firstLoss, "lines were lost: "+h.loss, h.lossRemedy)
	}
	return list
}
