package compose

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/project/update"
)

const updateExtension = "x-update"

// convertUpdate converts x-update, or else a pull_policy with an interval, which only reports. The rules of deployments check the values.
func convertUpdate(s *service) {
	setting, given := updateExtension, s.in.Extensions[updateExtension]
	if policy, every, err := s.in.GetPullPolicy(); err == nil && policy == types.PullPolicyRefresh && every > 0 {
		s.in.PullPolicy = ""
		if given == nil {
			setting, given = "pull_policy", map[string]any{"schedule": scheduleFor(every), "mode": update.ModeReport}
		}
	}

	values, _ := given.(map[string]any)
	isUnknown := func(name string) bool {
		return !slices.Contains([]string{"schedule", "timeZone", "minAge", "mode"}, name)
	}
	switch {
	case given == nil:
	case s.job:
		s.omit(setting, "a job does not follow its tag")
	case s.guest:
		s.omit(setting, "it runs in the pod of %s, and is updated as that is", s.hostOf(s.in).Name)
	case len(values) == 0 || slices.ContainsFunc(slices.Collect(maps.Keys(values)), isUnknown):
		s.omit(setting, `it takes only schedule, timeZone, minAge and mode, as in {schedule: "0 4 * * *"}`)
	default:
		for name, value := range values {
			s.set(api.Child(update.Settings, name), api.Str(fmt.Sprint(value)))
		}
		if setting != updateExtension {
			s.note("%s: pull_policy only reports new images, in `peer why`; x-update rolls them out", s.in.Name)
		}
		if values["mode"] != update.ModeReport && accept(&s.in.PullPolicy, types.PullPolicyAlways) {
			s.omit("pull_policy", "x-update chooses the image, after a snapshot")
		}
	}
}

// scheduleFor returns a schedule whose times are at most an interval apart, and at least a minute.
func scheduleFor(every time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case every >= 7*day:
		return "@weekly"
	case every >= day:
		return "@daily"
	case every >= time.Hour:
		return fmt.Sprintf("0 */%d * * *", every/time.Hour)
	}
	return fmt.Sprintf("*/%d * * * *", max(every/time.Minute, 1))
}
