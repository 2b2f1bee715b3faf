package terminal

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
)

// Clock tells the time, and parses the times that a person types.
type Clock struct{ Now func() time.Time }

// timeLayouts lists the forms of a time without a zone, and how long each lasts.
var timeLayouts = []struct {
	layout string
	length time.Duration
}{{time.DateTime, time.Second}, {"2006-01-02 15:04", time.Minute}, {time.DateOnly, 24 * time.Hour}}

// period returns the first and the last instant of a day, minute or second of this computer's clock. A time with a zone is
// one instant.
func (c Clock) period(text string) (first, last time.Time, ok bool) {
	if t, err := time.Parse(time.RFC3339, strings.Replace(text, " ", "T", 1)); err == nil {
		return t, t, true
	}

	for _, l := range timeLayouts {
		t, err := time.ParseInLocation(l.layout, strings.Replace(text, "T", " ", 1), c.Now().Location())
		if err != nil {
			continue
		}

		next := t.Add(l.length)
		if l.layout == time.DateOnly {
			next = t.AddDate(0, 0, 1) // not every day has 24 hours
		}
		return t, next.Add(-time.Millisecond), true
	}
	return first, last, false
}

// timeLike matches other ways to write dates and times. No revision has such a form.
var timeLike = regexp.MustCompile(`[:/ ]|\d[-.]\d+[-.]\d`)

// RevisionOrTime returns a revision as it is, and a time in the form of the API. A day stands for its end.
func (c Clock) RevisionOrTime(text string) (string, error) {
	if _, last, ok := c.period(text); ok {
		return last.Format(time.RFC3339Nano), nil
	}

	if timeLike.MatchString(text) {
		return "", fmt.Errorf("%q is neither a revision nor a time; write 2006-01-02, \"2006-01-02 15:04\" or 2006-01-02T15:04:05Z", text)
	}
	return text, nil
}

// Since parses --since: a time, or a duration before now. It returns milliseconds since 1970, and 0 for "".
func (c Clock) Since(text string) (int64, error) {
	since, _, err := c.bounds("--since", text)
	return since, err
}

// Until parses --until like [Clock.Since]. It returns the first millisecond after the day, minute, second or instant.
func (c Clock) Until(text string) (int64, error) {
	_, until, err := c.bounds("--until", text)
	return until, err
}

// bounds returns the first millisecond of a flag's time, and the first one after it.
func (c Clock) bounds(flag, text string) (start, end int64, err error) {
	if text == "" {
		return 0, 0, nil
	}
	if first, last, ok := c.period(text); ok {
		return first.UnixMilli(), last.UnixMilli() + 1, nil
	}

	d, err := ParseDuration(text)
	if err != nil {
		return 0, 0, fmt.Errorf("%s: %w; or write a time as in 2006-01-02 or 2006-01-02T15:04:05Z", flag, err)
	}
	start = c.Now().Add(-d).UnixMilli()
	return start, start + 1, nil
}

// ParseDuration reads a duration as in specs, or whole days, as in 90d.
func ParseDuration(s string) (time.Duration, error) {
	number, inDays := strings.CutSuffix(s, "d")
	if days, wrong := strconv.ParseUint(number, 10, 32); inDays && wrong == nil {
		s = fmt.Sprint(24*days, "h")
	}
	return api.ParseDuration(s)
}
