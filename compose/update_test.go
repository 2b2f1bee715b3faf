package compose

import "testing"

func TestServicesThatFollowTheirTags(t *testing.T) {
	converts(t, `a: {image: a, pull_policy: always, x-update: {schedule: "0 4 * * *", minAge: 12h}}, b: {image: a, pull_policy: weekly},
  c: {image: a, pull_policy: every_6h}, d: {image: a, x-update: {schedule: "@daily", mod: report}},
  e: {image: a, restart: "no", pull_policy: daily}, f: {image: a, pull_policy: daily, x-update: {schedule: "@hourly"}}`,
		map[string]string{
			"Deployment/a spec.update.minAge": `"12h"`, "Deployment/a spec.update.mode": "", "Deployment/a spec.containers.app.refresh": "",
			"Deployment/b spec.update.schedule": `"@weekly"`, "Deployment/b spec.update.mode": `"report"`,
			"Deployment/c spec.update.schedule": `"0 */6 * * *"`, "Deployment/d spec.update.schedule": "", "Job/e spec.update.schedule": "",
			"Deployment/f spec.update.schedule": `"@hourly"`, "Deployment/f spec.update.mode": "",
		})
}
