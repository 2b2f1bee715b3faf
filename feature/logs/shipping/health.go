package shipping

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/internal/printable"
	"starling.dev/starling/lifecycle/finding"
)

const (
	// failuresToReport is the number of failures in a row that make a finding. A receiver's restart causes fewer.
	failuresToReport = 3
	// lossShown is how long the finding about lost lines stays after the last loss.
	lossShown = time.Hour
)

// Blocked is an error that is not the receiver's fault, and has its own remedy.
type Blocked struct{ Cause, Remedy string }

func (b Blocked) Error() string { return b.Cause }

// health is what has gone wrong with one receiver.
type health struct {
	mu       sync.Mutex
	failures int
	failing  time.Time // the first of the failures
	cause    string
	remedy   string // empty if the receiver is at fault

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
	blocked, _ := errors.AsType[Blocked](err)
	h.remedy = blocked.Remedy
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

func (h *health) findings(entry string) (list []finding.Finding) {
	h.mu.Lock()
	defer h.mu.Unlock()

	add := func(code string, since time.Time, sentence, remedy string) {
		list = append(list, finding.Finding{
			Object: api.Key{Kind: "Config", Namespace: api.DefaultNamespace, Name: logs.Shipping}, Topic: "shipping to " + entry,
			Code: code, Severity: finding.Warning, Since: since, Figures: map[string]string{"receiver": entry},
			Sentence: sentence, Remedy: finding.Remedy{Text: remedy},
		})
	}
	if h.failures >= failuresToReport {
		remedy := cmp.Or(h.remedy, fmt.Sprintf("repair the receiver, or correct the value %s of config/%s", entry, logs.Shipping))
		add(finding.LogShippingFailed, h.failing, "logs can't be sent: "+h.cause, remedy+"; the lines wait meanwhile")
	}
	if time.Since(h.lastLoss) <= lossShown {
		add(finding.LogLinesLost, h.firstLoss, "lines were lost: "+h.loss, h.lossRemedy)
	}
	return list
}
