package outages

import (
	"testing"
	"time"
)

func TestAResultCountsFailuresGapsAndLostRows(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	request := func(stream Stream, began, ended int64, status int) sample {
		return sample{stream: stream, began: at(began), ended: at(ended), status: status}
	}

	kept := request(Order, 11, 11, 200)
	r := evaluate([]sample{
		request(App, 1, 1, 503), request(Order, 2, 2, 200), // before the event
		request(App, 10, 12, 200), request(App, 11, 18, 200), request(App, 12, 42, 504), request(App, 19, 19, 200),
		kept, request(Order, 12, 12, 500),
	}, at(10), at(20), []string{kept.row()})
	r.NewHome = time.Minute

	if got, want := r.String(), "app 2/1 7.0s; order 1/0 9.0s; new home 60s; 1 rows lost"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for target, want := range map[Target]int{
		{}: 0, {Reads: true}: 1, {Orders: true, Rows: true}: 2, {Repeated: true}: 1, {NewHome: time.Second}: 1, {NewHome: time.Hour}: 0,
	} {
		if got := target.Misses(r); len(got) != want {
			t.Errorf("%s: %q", target, got)
		}
	}
}
