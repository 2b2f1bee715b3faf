package sites

import (
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/feature/sites/traffic"
)

const (
	// keptRows limits a target's rows of failures, and likewise its other rows. So no flood of 404s evicts a failure.
	keptRows = 24
	// minRepeats is the count from which a row is reported even if it is no failure, and is evicted last.
	minRepeats = 3
	// outcomeAge is how long a row lasts after its last request.
	outcomeAge = 5 * time.Minute
	// A period ends when it has lasted for periodTime, and has had periodRequests successes and failures.
	periodTime, periodRequests = 30 * time.Second, 20
)

// history holds the rows of one target.
type history struct {
	served           tally
	successes        int         // of all time
	failures, others []row       // the most recent comes last
	urls             *servedURLs // shared by the targets of a route, so it outlasts a rollout
	known            regressions // likewise
	answered         bool        // whether the pod has ever answered in the route's protocol

	periodStart time.Time
	decided     tally // successes and failures

	counts traffic.Counts
}

// tally counts the requests of the current period and of the previous one.
type tally struct {
	current, previous int
	last              time.Time
}

func (t *tally) add(now time.Time) { t.current, t.last = t.current+1, now }
func (t *tally) rotate()           { t.current, t.previous = 0, t.current }
func (t *tally) count() int        { return t.current + t.previous }

// servedURLs is a direct-mapped cache of the hashes of requests that have succeeded.
type servedURLs [128]uint64

func (s *servedURLs) add(hash uint64)      { s[hash%uint64(len(s))] = hash }
func (s *servedURLs) has(hash uint64) bool { return hash != 0 && s[hash%uint64(len(s))] == hash }

// rowKey and row hold the values of a [traffic.Outcome], which explains them.
type rowKey struct {
	result  traffic.Result
	status  int
	request string
	query   bool
	limit   int64
}

type row struct {
	rowKey
	tally
	streak, relapses int
	alsoServed       bool
	visitors         []netip.Addr // the first few

	// These are of the last request.
	visitor   netip.Addr
	hash      uint64
	successes int // of the history
}

func (h *history) addSuccess(hash uint64, now time.Time) {
	h.noteAnswer()
	h.successes++
	h.served.add(now)
	h.decided.add(now)
	h.urls.add(hash)
}

// noteAnswer drops the failures to connect. One answer shows that the way and the port are open again.
func (h *history) noteAnswer() {
	h.answered = true
	h.failures = slices.DeleteFunc(h.failures, func(r row) bool { return r.result.IsOfConnection() })
}

func (h *history) add(key rowKey, hash uint64, visitor netip.Addr, now time.Time) {
	switch {
	case key.status != 0:
		h.noteAnswer()
	case key.result == traffic.Protocol && h.answered:
		key.result = traffic.Closed // it does speak the protocol
	case key.result.IsOfConnection():
		key = rowKey{result: key.result}
	}

	rows := &h.others
	if key.result.IsFailure() {
		rows = &h.failures
		h.decided.add(now)
	}

	r := touch(rows, key)
	if r.streak > 0 && r.successes != h.successes {
		r.streak, r.relapses = 0, r.relapses+1
	}
	r.add(now)
	r.streak++
	r.visitor, r.hash, r.successes = visitor, hash, h.successes
	r.alsoServed = r.alsoServed || h.urls.has(hash)
	r.visitors = withVisitor(r.visitors, visitor, traffic.ManyVisitors)
}

// touch moves a row to the end, or creates it there. It evicts the oldest rare row, so a scanner's many paths replace each other.
func touch(rows *[]row, key rowKey) *row {
	list, next := *rows, row{rowKey: key}
	if i := slices.IndexFunc(list, func(r row) bool { return r.rowKey == key }); i >= 0 {
		next = list[i]
		list = slices.Delete(list, i, i+1)
	} else if len(list) == keptRows {
		older := list[:keptRows/2] // a new row gets time to grow
		i = max(0, slices.IndexFunc(older, func(r row) bool { return r.count() < minRepeats && !r.alsoServed }))
		list = slices.Delete(list, i, i+1)
	}

	*rows = append(list, next)
	return &(*rows)[len(list)]
}

// expire forgets old requests. Successes last as long as any failure, so that mere time does not raise the share of those.
func (h *history) expire(now time.Time) {
	isOld := func(r row) bool { return now.Sub(r.last) >= outcomeAge }
	h.failures, h.others = slices.DeleteFunc(h.failures, isOld), slices.DeleteFunc(h.others, isOld)
	if now.Sub(h.decided.last) >= outcomeAge {
		h.served, h.decided = tally{last: h.served.last}, tally{}
	}
	if now.Sub(h.periodStart) < periodTime || h.decided.current < periodRequests {
		return
	}

	h.periodStart = now
	h.served.rotate()
	h.decided.rotate()
	for _, rows := range [][]row{h.failures, h.others} {
		for i := range rows {
			rows[i].rotate()
		}
	}
}

func (h *history) appendRows(list []traffic.Outcome, t target) []traffic.Outcome {
	if h.successes > 0 {
		list = append(list, traffic.Outcome{
			Site: t.site, Path: t.path, Pod: t.pod, Result: traffic.Served, Count: h.served.count(), Last: h.served.last,
		})
	}

	for _, r := range slices.Concat(h.failures, h.others) {
		if !r.result.IsFailure() && r.count() < minRepeats {
			continue
		}

		o := traffic.Outcome{
			Site: t.site, Path: t.path, Pod: t.pod, Result: r.result, Status: r.status, Request: r.request, Query: r.query, Limit: r.limit,
			Count: r.count(), Last: r.last, ServedSince: h.successes - r.successes, Relapses: r.relapses,
			Visitors: len(r.visitors), Visitor: r.visitor, AlsoServed: r.alsoServed || h.urls.has(r.hash),
		}
		if o.ServedSince == 0 {
			o.Streak = r.streak
		}
		list = append(list, o)
	}
	return list
}
