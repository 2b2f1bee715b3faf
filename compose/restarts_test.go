package compose

import (
	"maps"
	"strings"
	"testing"
)

func TestPlanWarnsOfServicesThatRestartTogether(t *testing.T) {
	const member = `{image: db, volumes: ["./db.cnf:/etc/db.cnf:ro"]}`
	for _, tt := range []struct {
		other, content string
		warns          bool
	}{{member, "2", true}, {member, "1", false}, {"{image: db}", "2", false}} {
		project := func(content string) *Project {
			p, err := readProject(t, "compose.yaml", "services: {a: "+member+", b: "+tt.other+"}", "db.cnf", content)
			if err != nil {
				t.Fatal(err)
			}
			return p
		}

		p := project(tt.content)
		_, err := p.Track(t.Context(), cluster(project("1").Objects), false)
		if got := strings.Join(p.Notes, "\n"); err != nil || strings.Contains(got, "a, b restart at the same time") != tt.warns {
			t.Errorf("%+v: %s, %v", tt, got, err)
		}
	}
}

func TestLeavingAServiceOutChangesNoneThatItWaitsFor(t *testing.T) {
	const services = `db: {image: db}, setup: {image: db},
  web: {image: web, profiles: [x], depends_on: {db: {condition: service_started}, setup: {condition: service_completed_successfully}}}`
	whole, _ := cluster{}.plan(t, services, Options{Profiles: []string{"x"}})

	for _, o := range []Options{{Profiles: []string{"x"}, Without: []string{"web"}}, {}} {
		part, _ := cluster{}.plan(t, services, o)
		for key, fields := range part.Objects {
			if !IsInventory(key) && !maps.Equal(fields, whole.Objects[key]) {
				t.Errorf("%+v: %s is %v, but with web %v", o, key, fields, whole.Objects[key])
			}
		}
	}
}
