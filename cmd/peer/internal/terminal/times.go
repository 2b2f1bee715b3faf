package terminal

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/client/past"
)

// Clock tells the time, and parses the times that a person types.
type Clock struct {
	Now func() time.Time
	// UnknownZone is a value of TZ that names no zone. Times then need their own.
	UnknownZone string
}

// namesUTC matches the values of TZ that mean UTC.
var namesUTC = regexp.MustCompile(`^:?(UTC|GMT)?[+-]?0*$`)

// SystemClock returns this computer's clock.
func SystemClock() Clock {
	c := Clock{Now: time.Now}
	if tz := os.Getenv("TZ"); time.Local.String() == "UTC" && !namesUTC.MatchString(tz) { // Go uses UTC for an unknown zone
		c.UnknownZone = tz
	}
	return c
}

// timeLayouts lists the forms of a time, and how long each lasts.
var timeLayouts = []struct {
	layout string
	length time.Duration
}{
	{time.DateTime + "Z07:00", 0}, {time.DateTime + " Z07:00", 0}, {time.DateTime, time.Second},
	{"2006-01-02 15:04Z07:00", time.Minute}, {"2006-01-02 15:04 Z07:00", time.Minute}, {"2006-01-02 15:04", time.Minute},
	{"2006-01-02 3:04PM", time.Minute}, {"2006-01-02 3:04 PM", time.Minute},
	{time.DateOnly, 24 * time.Hour},
}

// timeOfDay matches a time without a date, as in 14:06, and a day's name with or without one.
var timeOfDay = regexp.MustCompile(`(?i)^(today|yesterday)?,? *(?:at +)?(\d\d?:\d\d.*)?$`)

// withDate writes out the date of a time that has none, or only the name of a day.
func (c Clock) withDate(text string) string {
	m := timeOfDay.FindStringSubmatch(text)
	if m == nil || text == "" {
		return text
	}
	day := c.Now()
	if strings.EqualFold(m[1], "yesterday") {
		day = day.AddDate(0, 0, -1)
	}
	return strings.TrimSpace(day.Format(time.DateOnly) + " " + m[2])
}

var errNoTime = errors.New("no time")

// period returns the first and the last instant of a day, minute or second of this computer's clock. A time with seconds and a zone,
// or with a fraction of a second, is one instant. Other text gives errNoTime.
func (c Clock) period(text string) (first, last time.Time, err error) {
	text = strings.ToUpper(c.withDate(strings.TrimSpace(text)))
	text = strings.Replace(strings.Replace(text, " UTC", "Z", 1), "T", " ", 1)

	for _, l := range timeLayouts {
		t, err := time.ParseInLocation(l.layout, text, c.Now().Location())
		if err != nil {
			continue
		}
		if c.UnknownZone != "" && !strings.HasSuffix(l.layout, "Z07:00") {
			const format = "TZ=%s is no name of a time zone; set one such as Europe/Berlin, or write the time as in \"2026-03-01 14:06+01:00\""
			return first, last, fmt.Errorf(format, c.UnknownZone)
		}

		if l.length == 0 || t.Nanosecond() != 0 {
			return t, t, nil
		}
		next := t.Add(l.length)
		if l.layout == time.DateOnly {
			next = t.AddDate(0, 0, 1) // not every day has 24 hours
		}
		return t, next.Add(-time.Millisecond), nil
	}
	return first, last, errNoTime
}

// timeLike matches other ways to write dates and times. No revision has such a form.
var timeLike = regexp.MustCompile(`[:/ ]|\d[-.]\d+[-.]\d`)

// RevisionOrTime returns a revision as it is, and a time in the form of the API. A day stands for its end.
func (c Clock) RevisionOrTime(text string) (string, error) {
	if _, last, err := c.period(text); !errors.Is(err, errNoTime) {
		return last.Format(time.RFC3339Nano), err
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
	if first, last, err := c.period(text); !errors.Is(err, errNoTime) {
		return first.UnixMilli(), last.UnixMilli() + 1, err
	}

	d, err := ParseDuration(text)
	if err != nil {
		return 0, 0, fmt.Errorf("%s: %w; or write a time as in 2006-01-02 or 2006-01-02T15:04:05Z", flag, err)
	}
	start = c.Now().Add(-d).UnixMilli()
	return start, start + 1, nil
}

// At parses the --at of a volume's past: a time, or a duration before now. A minute stands for its beginning, since the mistake to undo
// may have followed within it. A day and a second stand for their ends.
func (c Clock) At(text string) (past.Moment, error) {
	first, last, err := c.period(text)
	if errors.Is(err, errNoTime) {
		ago, err := ParseDuration(strings.TrimSuffix(text, " ago"))
		if err != nil || ago < 0 {
			return past.Moment{}, fmt.Errorf(`--at %s is no time; write it as in 14:06, "yesterday 14:06", 20m or "2026-03-01 14:06"`, text)
		}
		first = c.Now().Add(-ago)
		return past.Moment{Last: first, LastForBackups: first}, nil
	}

	isMinute := last.Sub(first) == time.Minute-time.Millisecond
	switch {
	case err != nil:
		return past.Moment{}, err
	case first.After(c.Now()):
		const format = `the time %s has not come yet: it is %s on this computer; write "yesterday 14:06", or add a zone as in 14:06+02:00`
		return past.Moment{}, fmt.Errorf(format, text, c.Now().Format("2006-01-02 15:04 MST"))
	case first.Unix() <= 0:
		return past.Moment{}, fmt.Errorf("--at %s is too long ago", text)
	case isMinute:
		return past.Moment{Last: first, LastForBackups: last}, nil
	case first.Equal(last) && !strings.Contains(text, "."):
		last = last.Add(time.Second - time.Millisecond)
	}
	return past.Moment{Last: last, LastForBackups: last}, nil
}

// ParseDuration reads a duration as in specs, or whole days, as in 90d.
func ParseDuration(s string) (time.Duration, error) {
	number, inDays := strings.CutSuffix(s, "d")
	if days, wrong := strconv.ParseUint(number, 10, 32); inDays && wrong == nil {
		s = fmt.Sprint(24*days, "h")
	}
	return api.ParseDuration(s)
}
