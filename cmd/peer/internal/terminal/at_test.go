package terminal

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/client/past"
)

var berlin = Clock{Now: func() time.Time { return time.Date(2026, 3, 2, 15, 0, 0, 0, time.FixedZone("CET", 3600)) }}

func TestAtTakesTimesAsPeopleTypeThem(t *testing.T) {
	for text, want := range map[string]string{
		"14:06":                          "2026-03-02 14:06:00.000",
		"9:05":                           "2026-03-02 09:05:00.000",
		"2:06pm":                         "2026-03-02 14:06:00.000",
		"14:06:30":                       "2026-03-02 14:06:30.999",
		"13:06 UTC":                      "2026-03-02 14:06:00.000",
		"15:06+02:00":                    "2026-03-02 14:06:00.000",
		"today 14:06":                    "2026-03-02 14:06:00.000",
		"Yesterday at 23:50":             "2026-03-01 23:50:00.000",
		"yesterday":                      "2026-03-01 23:59:59.999",
		"20m":                            "2026-03-02 14:40:00.000",
		"2d ago":                         "2026-02-28 15:00:00.000",
		"2026-03-01":                     "2026-03-01 23:59:59.999",
		"2026-03-01T02:00:02Z":           "2026-03-01 03:00:02.999",
		"2026-03-01 14:05:41.372 +01:00": "2026-03-01 14:05:41.372",
	} {
		at, err := berlin.At(text)
		if got := at.Last.In(berlin.Now().Location()).Format(past.Layout); err != nil || got != want+" +01:00" {
			t.Errorf("%q is %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestAtRefusesWhatIsNoPastTime(t *testing.T) {
	for text, want := range map[string]string{
		"": "is no time", "14": "is no time", "25:00": "is no time", "-5m": "is no time", "1406": "is no time", "16:00": "has not come yet",
		"2099-01-01": "has not come yet", "2099-01-01 14:06": "has not come yet",
	} {
		if at, err := berlin.At(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is %v, %v; want an error with %q", text, at, err, want)
		}
	}
}

func TestATimeNeedsItsOwnZoneIfTZIsUnknown(t *testing.T) {
	c := Clock{Now: berlin.Now, UnknownZone: "CET-1CEST"}
	for text, isRefused := range map[string]bool{"14:06": true, "2026-03-01": true, "14:06+01:00": false, "2026-03-01T02:00:02Z": false} {
		_, at := c.At(text)
		_, since := c.Since(text)
		_, revision := c.RevisionOrTime(text)
		for _, err := range []error{at, since, revision} {
			if isRefused != (err != nil) || (isRefused && !strings.Contains(err.Error(), "TZ=CET-1CEST")) {
				t.Errorf("%q gives %v", text, err)
			}
		}
	}
}
