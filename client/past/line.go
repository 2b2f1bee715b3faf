package past

import (
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

// line is the life of a volume from its creation, a restore or a failover up to the next of these. The zero value has all states.
type line struct {
	began time.Time
	// data is the ID of the data that it began with.
	data string
}

// lineAt returns the line that a volume was on at a moment.
func lineAt(data []*apiv1.VolumeData, at Moment) (l line) {
	for _, d := range data {
		for _, ms := range d.GetBeganMs() {
			if began := time.UnixMilli(ms); began.After(l.began) && !began.After(at.Last) {
				l = line{began, d.GetMachine() + "/" + d.GetName()}
			}
		}
	}
	return l
}

// hasReplaced reports whether the volume had left a state behind when the line began.
func (l line) hasReplaced(s State) bool {
	data, _, _ := strings.Cut(s.ID(), "@")
	return s.Time.Before(l.began) && data != l.data
}
