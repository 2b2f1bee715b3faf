package compose

import (
	"context"
	"maps"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/job"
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

// succeeded is a cluster whose jobs have succeeded.
type succeeded struct{ cluster }

func (c succeeded) Get(ctx context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	got, err := c.cluster.Get(ctx, r)
	for _, o := range got.GetObjects() {
		o.Status = api.Fields{"status.last": api.Str(job.Succeeded)}
	}
	return got, err
}

func TestAReservationAloneRunsNoJobAgain(t *testing.T) {
	const service = `a: {image: a, restart: "no", mem_limit: 4G`
	before := succeeded{converts(t, service+"}", nil).Objects}
	for more, want := range map[string]bool{"}": false, ", command: [x]}": true} {
		p := converts(t, service+", mem_reservation: 64M"+more, nil)
		_, err := p.Track(t.Context(), before, false)
		if f := p.Objects[api.Key{Kind: "Job", Namespace: "p", Name: "a"}]; err != nil || f.Has(app+"resources.reserve.memory") != want {
			t.Errorf("%s: %v, %v", more, f, err)
		}
	}
}
