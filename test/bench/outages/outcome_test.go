package outages

import (
	"testing"
	"time"
)

func TestFailedRequestsAreSortedByWhereTheyWent(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	request := func(method, path string, ended int64, status int, text string) call {
		return call{method: method, path: path, sample: sample{ended: at(ended), status: status, text: text}}
	}

	calls := []call{
		request("GET", "early", 8, 503, ""), request("GET", "good", 9, 200, "old"), request("GET", "late", 11, 200, "old"),
		request("POST", "reached", 12, 502, ""), request("POST", "dead", 12, 502, ""), request("GET", "not repeated", 12, 502, ""),
		request("POST", "unsent", 13, 503, ""), request("POST", "held", 16, 200, "new"), request("POST", "to the new pod", 17, 502, ""),
	}
	sent := map[string][]frame{
		"good": {{at(9), "lost"}}, "reached": {{at(9), "lost"}, {at(11), "lost"}}, "dead": {{at(11), "lost"}},
		"not repeated": {{at(11), "lost"}}, "to the new pod": {{at(17), "other"}},
	}

	got, err := outcomeOf(calls, sent, at(10))
	want := outcome{down: 6 * time.Second, reached: 1, deadPosts: 1, gets: 1, posts: 2, calls: 7}
	if err != nil || got != want {
		t.Errorf("got %#v, %v, want %#v", got, err, want)
	}
	if _, err := outcomeOf(calls, nil, at(10)); err == nil {
		t.Error("a tap that sees nothing is believed")
	}
}
