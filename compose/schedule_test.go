package compose

import (
	"strings"
	"testing"
)

func TestServicesWithASchedule(t *testing.T) {
	converts(t, `a: {image: a, x-schedule: "0 3 * * *"}, c: {image: a},
  b: {image: a, depends_on: [c], x-schedule: {schedule: "@daily", timeZone: Europe/Berlin, deadline: 1h, manual: "${PAUSED:-true}"}}`,
		map[string]string{
			"Job/a spec.schedule": `"0 3 * * *"`, "Deployment/a spec.containers.app.image": "",
			"Job/b spec.schedule": `"@daily"`, "Job/b spec.timeZone": `"Europe/Berlin"`, "Job/b spec.deadline": `"1h"`, "Job/b spec.manual": "true",
		})
}

func TestWrongSchedulesAreRefused(t *testing.T) {
	for services, want := range map[string]string{
		`a: {image: a, x-schedule: ""}`:                                         "a.x-schedule: write a schedule",
		`a: {image: a, x-schedule: {schedule: "@daily", zone: UTC}}`:            "a.x-schedule: write a schedule",
		`a: {image: a, x-schedule: nightly}`:                                    `"nightly" is not a schedule`,
		`a: {image: a, x-schedule: {schedule: "@daily", manual: maybe}}`:        "spec.manual",
		`a: {image: a, x-schedule: "@daily"}, b: {image: a, depends_on: ["a"]}`: "b.depends_on.a: a runs only at the times",
	} {
		if _, err := read(t, services, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", services, err, want)
		}
	}
}
