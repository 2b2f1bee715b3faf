package text

import (
	"strings"
	"time"

	"starling.dev/starling/client/past"
)

// Past formats the earlier states of a volume as a table, or returns "" if there are none.
func (s Style) Past(list []past.State) string {
	if len(list) == 0 {
		return ""
	}
	rows := [][]string{{"TIME", "KIND", "ID", "OWN SIZE", ""}}
	for _, state := range list {
		at, own := none, none
		if !state.Time.IsZero() {
			at = state.Time.Format(time.DateTime)
		}
		if state.Kind != past.Backup {
			own = size(state.Bytes)
		}
		rows = append(rows, []string{at, string(state.Kind), state.ID(), own, remarkOn(state)})
	}
	return s.Table(rows)
}

func remarkOn(state past.State) string {
	var remarks []string
	if state.Kind == past.Timed && state.Until.Sub(state.Time) >= time.Minute/2 {
		remarks = append(remarks, "unchanged until "+state.Until.Format(time.DateTime))
	}
	if state.Before != "" {
		remarks = append(remarks, "before change set "+state.Before)
	}
	if state.Earlier {
		remarks = append(remarks, "of an earlier volume of this name, or of another cluster")
	}
	return strings.Join(remarks, "; ")
}
