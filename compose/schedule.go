package compose

import (
	"fmt"
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
)

const scheduleExtension = "x-schedule"

func isScheduled(s types.ServiceConfig) bool { return s.Extensions[scheduleExtension] != nil }

// convertSchedule converts x-schedule, which is a schedule, or a map with a job's fields about it. The rules of jobs check the values.
func convertSchedule(s *service) {
	if !isScheduled(s.in) {
		return
	}

	given := s.in.Extensions[scheduleExtension]
	values, isMap := given.(map[string]any)
	if !isMap {
		values = map[string]any{"schedule": given}
	}
	isUnknown := func(name string) bool {
		return !slices.Contains([]string{"schedule", "timeZone", "overlap", "missed", "deadline", "manual"}, name)
	}
	if text, _ := values["schedule"].(string); text == "" || slices.ContainsFunc(slices.Collect(maps.Keys(values)), isUnknown) {
		s.refuse(scheduleExtension, `write a schedule, as in "0 3 * * *", or a map of schedule, timeZone, overlap, missed, deadline and manual`)
		return
	}

	for name, value := range values {
		s.set(api.Child("spec", name), api.Str(fmt.Sprint(value)))
	}
	if manual := fmt.Sprint(values["manual"]); manual == "true" || manual == "false" { // a variable makes it text
		s.out["spec.manual"] = manual
	}
}
