package text

import (
	"strconv"
	"time"

	"starling.dev/starling/api"
)

// age returns how long ago a time was, given in Unix milliseconds.
func (s Style) age(ms int64) string {
	if ms == 0 {
		return none
	}
	return Age(s.Now.Sub(time.UnixMilli(ms)))
}

func (s Style) ago(ms int64) string {
	if ms == 0 {
		return none
	}
	return s.age(ms) + " ago"
}

// until returns the time that is left until a time in Unix milliseconds.
func (s Style) until(ms int64) string {
	left := time.UnixMilli(ms).Sub(s.Now)
	if left <= 0 {
		return "now"
	}
	return "in " + Took(left)
}

// Age formats a duration roughly, as "5s", "3m", "2h" or "4d". A negative duration, which another machine's
// clock can cause, is "0s".
func Age(d time.Duration) string {
	switch {
	case d < 0:
		return "0s"
	case d < 2*time.Minute:
		return strconv.Itoa(int(d/time.Second)) + "s"
	case d < 2*time.Hour:
		return strconv.Itoa(int(d/time.Minute)) + "m"
	case d < 48*time.Hour:
		return strconv.Itoa(int(d/time.Hour)) + "h"
	}
	return strconv.Itoa(int(d/(24*time.Hour))) + "d"
}

// Took formats a duration with about three digits: "45ms", "1.25s", "2m3s".
func Took(d time.Duration) string {
	switch {
	case d < 0:
		return "0ms"
	case d < time.Second:
		return strconv.FormatInt(d.Milliseconds(), 10) + "ms"
	case d < time.Minute:
		return d.Round(10 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}

func tookMs(ms int64) string { return Took(time.Duration(ms) * time.Millisecond) }

func size(n int64) string { return api.FormatBytesRounded(n) }

// clock formats a time. It omits the date within the last day.
func (s Style) clock(ms int64) string {
	t := time.UnixMilli(ms).In(s.Now.Location())
	if age := s.Now.Sub(t); age > -time.Hour && age < 24*time.Hour {
		return t.Format("15:04:05.000")
	}
	return t.Format("2006-01-02 15:04:05")
}
