package outages

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Figures describes one stream during an event.
type Figures struct {
	// Failed counts the requests without a 200 within 5 seconds, and Slow the others that took over one.
	Failed, Slow int
	// Abandoned counts the failed requests that got 504, or no answer.
	Abandoned int
	// Gap is the longest time without a good answer.
	Gap time.Duration
	// FirstFailure describes the earliest request that failed.
	FirstFailure string
}

// Result is the outcome of an event.
type Result struct {
	Streams map[Stream]Figures // only those that were sent
	// Lost counts the acknowledged rows that are gone.
	Lost int
	// NewHome is the time until the volume had another machine, if the event waits for that.
	NewHome time.Duration
}

// evaluate counts the requests that were open between two times, and the lost rows of all requests.
func evaluate(samples []sample, began, ended time.Time, stored []string) Result {
	r, byStream := Result{Streams: map[Stream]Figures{}}, map[Stream][]sample{}
	for _, s := range samples {
		if s.stream == Order && s.status == http.StatusOK && !slices.Contains(stored, s.row()) {
			r.Lost++
		}
		if s.ended.After(began) {
			byStream[s.stream] = append(byStream[s.stream], s)
		}
	}

	for stream, list := range byStream {
		r.Streams[stream] = figuresOf(list, began, ended)
	}
	return r
}

func figuresOf(samples []sample, began, ended time.Time) (f Figures) {
	answers := []time.Time{began, ended}
	for _, s := range samples {
		took := s.ended.Sub(s.began)
		if s.isGood() {
			answers = append(answers, s.ended)
			if took > slowAfter {
				f.Slow++
			}
			continue
		}

		f.Failed++
		if s.status == 0 || s.status == http.StatusGatewayTimeout {
			f.Abandoned++
		}
		f.FirstFailure = cmp.Or(f.FirstFailure,
			fmt.Sprintf("at %.1fs, after %.1fs: %d %.200s", s.began.Sub(began).Seconds(), took.Seconds(), s.status, s.text))
	}

	slices.SortFunc(answers, time.Time.Compare)
	for i, next := range answers[1:] {
		f.Gap = max(f.Gap, next.Sub(answers[i]))
	}
	return f
}

// String has "FAILED/SLOW GAP" for each stream, and the lost rows.
func (r Result) String() (text string) {
	for _, stream := range allStreams() {
		if f, ok := r.Streams[stream]; ok {
			text += fmt.Sprintf("%s %d/%d %.1fs; ", stream, f.Failed, f.Slow, f.Gap.Seconds())
		}
	}
	if r.NewHome > 0 {
		text += fmt.Sprintf("new home %.0fs; ", r.NewHome.Seconds())
	}
	return fmt.Sprint(text, r.Lost, " rows lost")
}

// Target is what must hold in an event. The zero value demands nothing.
type Target struct {
	// Reads and Orders say that no GET, and no POST, may fail. Rows says that none may be lost.
	Reads, Orders, Rows bool
	// Repeated says that no request of [App] may be abandoned, since it has other replicas.
	Repeated bool
	// NewHome limits [Result.NewHome].
	NewHome time.Duration
}

func (t Target) String() string {
	var parts []string
	add := func(demanded bool, text string) {
		if demanded {
			parts = append(parts, text)
		}
	}

	add(t.Reads, "no GET fails")
	add(t.Orders, "no order fails")
	add(t.Rows, "no row lost")
	add(t.Repeated, "no 504 for app")
	add(t.NewHome > 0, "new home <= "+t.NewHome.String())
	return strings.Join(parts, ", ")
}

// Misses describes each part of the target that a result misses.
func (t Target) Misses(r Result) (list []string) {
	for _, stream := range allStreams() {
		spared := (stream == Order && t.Orders) || (stream != Order && t.Reads)
		if f := r.Streams[stream]; spared && f.Failed > 0 {
			list = append(list, fmt.Sprintf("%d requests of %s failed, the first %s", f.Failed, stream, f.FirstFailure))
		}
	}

	if t.Rows && r.Lost > 0 {
		list = append(list, fmt.Sprintf("%d acknowledged rows are lost", r.Lost))
	}
	if n := r.Streams[App].Abandoned; t.Repeated && n > 0 {
		list = append(list, fmt.Sprintf("%d requests of app got 504 or no answer", n))
	}
	if t.NewHome > 0 && r.NewHome > t.NewHome {
		list = append(list, fmt.Sprintf("the volume had no new home for %.1fs", r.NewHome.Seconds()))
	}
	return list
}
