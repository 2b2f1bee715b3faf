package cli

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/site"
)

func TestMaintenanceNamesTheSitesThatExist(t *testing.T) {
	f := having(taker(new(*apiv1.ApplyRequest)), "deployment/shop/web site/shop/front site/blog/www", "")
	f.confirm = answering(&apiv1.AwaitMaintenanceResponse{})
	get := f.get
	f.get = func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		got, err := get(r)
		for _, o := range got.GetObjects() {
			o.Fields = api.Fields{"spec.hosts": api.List(o.GetKey().GetNamespace() + ".test")}
		}
		return got, err
	}

	for _, name := range []string{"shop/web", "shop.test", "shpo", "project/shpo", "site/shop/web", "https://shop.test/"} {
		f.run(t, "maintenance", name, "off").wantErr(t, exit.Error, "site/shop/front (shop.test)", "site/blog/www (blog.test)")
	}
	for _, name := range []string{"shop", "shop/front", "site/shop/front"} {
		f.run(t, "maintenance", name, "off").wantOut(t)
	}
	having(&fake{}, "", "").run(t, "maintenance", "shop", "on").wantErr(t, exit.Error, "there are no sites")
}

func (f *fake) AwaitMaintenance(_ context.Context, r *apiv1.AwaitMaintenanceRequest) (*apiv1.AwaitMaintenanceResponse, error) {
	return call(f.confirm, r)
}

func answering(got *apiv1.AwaitMaintenanceResponse) func(*apiv1.AwaitMaintenanceRequest) (*apiv1.AwaitMaintenanceResponse, error) {
	return func(*apiv1.AwaitMaintenanceRequest) (*apiv1.AwaitMaintenanceResponse, error) { return got, nil }
}

// shopAt returns a cluster with a project, whose one peer has a feature level. extra names further objects.
func shopAt(reported int, extra string, got **apiv1.ApplyRequest) *fake {
	const objects = "machine/m1 deployment/shop/web job/shop/nightly job/shop/paused site/shop/front site/shop/own site/shop/inner "
	f := having(taker(got), objects+extra, "")
	f.confirm = answering(&apiv1.AwaitMaintenanceResponse{})
	fields := map[string]api.Fields{
		"web":     {"spec.containers.app.hostPorts.sql": "5432", "spec.containers.app.loopbackPorts.admin": "9000"},
		"nightly": {"spec.schedule": `"0 3 * * *"`},
		"paused":  {"spec.schedule": `"0 3 * * *"`, job.FieldPaused: "true"},
		"own":     {site.FieldMaintenance: "true"},
		"inner":   {"spec.internal": "true"},
	}
	get := f.get
	f.get = func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		got, err := get(r)
		for _, o := range got.GetObjects() {
			o.Fields = fields[o.GetKey().GetName()]
			o.Status = api.Fields{"status.version": `"1"`, level.Field: api.Int(int64(reported))}
		}
		return got, err
	}
	return f
}

func TestSwitchesOfAProject(t *testing.T) {
	const mode = "maintenancemode/shop/project"
	for _, c := range []struct {
		level             int
		extra, line, want string
	}{
		{level.Latest(), "", "maintenance shop on", "PATCH site/shop/own [], APPLY " + mode + " [spec.retryAfter]"},
		{level.Latest(), mode, "maintenance shop off", "PATCH site/shop/own [], DELETE " + mode + " []"},
		{level.Latest(), mode, "maintenance site/shop/front off", "PATCH site/shop/front [], PATCH " + mode + " [spec.except]"},
		{level.Floor, "", "maintenance shop on", "PATCH site/shop/front [lifecycle.maintenance.enabled lifecycle.maintenance.retryAfter], " +
			"PATCH site/shop/own [lifecycle.maintenance.enabled lifecycle.maintenance.retryAfter]"},
		{level.Latest(), "", "stop shop", "PATCH job/shop/nightly [lifecycle.schedulePaused], SWITCH deployment/shop/web []"},
		{level.Floor, "", "stop shop", "SWITCH deployment/shop/web []"},
		{level.Latest(), "", "start shop", "PATCH job/shop/paused []"},
		{level.Latest(), "", "stop job/shop/nightly", "PATCH job/shop/nightly [lifecycle.schedulePaused]"},
		{level.Latest(), "", "start job/shop/paused", "PATCH job/shop/paused []"},
	} {
		var got *apiv1.ApplyRequest
		shopAt(c.level, c.extra, &got).run(t, strings.Fields(c.line)...).wantOut(t)

		var edits []string
		for _, e := range got.GetEdits() {
			kind := strings.TrimPrefix(e.GetKind().String(), "EDIT_KIND_")
			edits = append(edits, fmt.Sprint(kind, " ", client.KeyOf(e.GetKey()), " ", api.Fields(e.GetFields()).Paths()))
		}
		if got := strings.Join(edits, ", "); got != c.want {
			t.Errorf("%s at level %d: %s, want %s", c.line, c.level, got, c.want)
		}
	}
}

func TestMaintenanceSucceedsOnlyWhenItIsInForce(t *testing.T) {
	f := shopAt(level.Latest(), "", new(*apiv1.ApplyRequest))
	f.confirm = answering(&apiv1.AwaitMaintenanceResponse{Silent: []string{"m3"}})
	f.run(t, "maintenance", "shop", "on").wantErr(t, exit.OK, "m3 is silent", "deployment/shop/web stay open: 5432, 127.0.0.1:9000")

	for want, answer := range map[string]*apiv1.AwaitMaintenanceResponse{
		"has replaced": {Replaced: true},
		"cut off":      {Isolated: true, Silent: []string{"m2", "m3"}},
		"m2: busy":     {Unconfirmed: []string{"m2: busy"}},
	} {
		f.confirm = answering(answer)
		f.run(t, "maintenance", "shop", "on").wantErr(t, exit.NotInForce, want)
		f.run(t, "maintenance", "shop", "off").wantErr(t, exit.NotInForce, want)
	}

	f.confirm = nil
	f.run(t, "maintenance", "shop", "on").wantErr(t, exit.NotInForce, "too old")
}
