package voters

import (
	"testing"
	"time"
)

func TestReprieveAfterOutages(t *testing.T) {
	for name, c := range map[string]struct {
		changes []int // the seconds at which the majority is lost and returns, in turn
		left    int   // seconds, after the last change
	}{
		"a short outage":                {[]int{0, 4}, 4},
		"a long outage":                 {[]int{0, 600}, 30},
		"the majority is lost again":    {[]int{0, 600, 605}, 0},
		"a brief second outage":         {[]int{0, 600, 605, 607}, 25},
		"a long second outage":          {[]int{0, 600, 629, 900}, 30},
		"a voter that keeps crashing":   {[]int{0, 30, 50, 80}, 10},
		"an outage after the last ends": {[]int{0, 30, 70, 75}, 5},
	} {
		var r reprieve
		var now time.Time
		for i, second := range c.changes {
			now = time.Unix(int64(1000+second), 0)
			r.update(1+i%2, 3, 1, now)
		}

		if left := max(r.end(now).Sub(now), 0); left != time.Duration(c.left)*time.Second {
			t.Errorf("%s: %s are left, want %d s", name, left, c.left)
		}
	}
}

func TestAnOutageAfterAllVotersWereBackGetsItsOwnReprieve(t *testing.T) {
	var r reprieve
	r.update(1, 3, 1, atSecond(0))
	r.update(3, 3, 1, atSecond(4))
	r.update(1, 3, 1, atSecond(6))
	r.update(2, 3, 1, atSecond(61))
	if left := r.end(atSecond(61)).Sub(atSecond(61)); left != longestReprieve {
		t.Errorf("%s are left", left)
	}
}

func TestABriefOutageDoesNotShortenAReprieve(t *testing.T) {
	var r reprieve
	r.update(1, 3, 1, atSecond(0))
	r.update(3, 3, 1, atSecond(600))
	r.update(1, 3, 1, atSecond(603))
	r.update(3, 3, 1, atSecond(604))
	if end := r.end(atSecond(604)); !end.Equal(atSecond(631)) {
		t.Errorf("it ends after %s, want 27s", end.Sub(atSecond(604)))
	}
}

// The pods of a dead machine must move, although the voters lose each other again and again.
func TestAReprieveEndsWhileTheCarrierFlaps(t *testing.T) {
	var r reprieve
	for start := int64(0); start < 150; start += 30 {
		r.update(1, 3, 1, atSecond(start))
		r.update(3, 3, 1, atSecond(start+21))
		if r.end(atSecond(start + 29)).IsZero() {
			return
		}
	}
	t.Error("the voters were never asked")
}

func atSecond(second int64) time.Time { return time.Unix(1000+second, 0) }
