package compose

import (
	"fmt"
	"strings"
	"testing"
)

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

func TestOnlyTheServicesThatAskAreUpdatedInASharedPod(t *testing.T) {
	const nightly, daily = `x-update: {schedule: "0 4 * * *"}`, `"0 4 * * *"`
	for name, c := range map[string]struct{ vpn, app, db, schedule, except, omitted string }{
		"none":             {},
		"the host":         {vpn: nightly, schedule: daily, except: `["shared-app","db"]`},
		"a guest":          {db: nightly, schedule: daily, except: `["app","shared-app"]`},
		"all":              {vpn: nightly, app: nightly, db: nightly, schedule: daily},
		"one only reports": {vpn: nightly, app: nightly, db: "pull_policy: daily", schedule: daily, except: `["db"]`, omitted: "db.pull_policy"},
		"guests differ": {
			app: nightly, db: `x-update: {schedule: "0 4 * * *", minAge: 48h}`, schedule: daily, except: `["app","db"]`, omitted: "db.x-update",
		},
	} {
		t.Run(name, func(t *testing.T) {
			const format = `vpn: {image: a, %s}, app: {image: a, network_mode: "service:vpn", %s}, db: {image: a, network_mode: "service:app", %s}`
			p := converts(t, fmt.Sprintf(format, c.vpn, c.app, c.db), map[string]string{
				"Deployment/vpn spec.update.schedule": c.schedule, "Deployment/vpn spec.update.except": c.except,
				"Deployment/vpn spec.update.mode": "", "Deployment/vpn spec.update.minAge": "",
			})
			if got := strings.Join(p.Omitted, "\n"); !strings.Contains(got, c.omitted) || (got == "") != (c.omitted == "") {
				t.Errorf("left out %q, want %q", got, c.omitted)
			}
		})
	}
}
