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
	setting, given := updateSetting(s.in), s.in.Extensions[updateExtension]
	if policy, every, err := s.in.GetPullPolicy(); err == nil && policy == types.PullPolicyRefresh && every > 0 {
		s.in.PullPolicy = ""
		if given == nil {
			given = map[string]any{"schedule": scheduleFor(every), "mode": update.ModeReport}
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

// joinUpdates gives a shared pod the update of its first service that has one, the host before the guests. The containers of the
// other services keep their images, unless those have the same settings. It must run before the guests join the pod.
func (p *conversion) joinUpdates(owner string, guests []string, shared api.Fields) {
	var except []string
	leader, settings := owner, shared.Sub(update.Settings)
	if len(settings) == 0 {
		except = shared.Keys("spec.containers")
	}

	for _, name := range guests {
		own := p.guests[name].Sub(update.Settings)
		if len(settings) == 0 {
			leader, settings = name, own
		}
		if len(own) > 0 && maps.Equal(own, settings) {
			continue
		}

		except = append(except, guestContainer(name))
		maps.DeleteFunc(p.guests[name], func(path, _ string) bool { return api.Below(path, update.Settings) })
		if len(own) > 0 {
			const format = "it shares a pod with %s, which has other settings, so it keeps its image; give both the same %s"
			place{p, "services." + name}.omit(updateSetting(p.source.Services[name]), format, leader, updateExtension)
		}
	}

	if len(settings) > 0 && len(except) > 0 {
		shared[update.FieldExcept] = api.List(except...)
	}
}

// updateSetting returns the setting from which a service has its update.
func updateSetting(s types.ServiceConfig) string {
	if s.Extensions[updateExtension] == nil {
		return "pull_policy"
	}
	return updateExtension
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
