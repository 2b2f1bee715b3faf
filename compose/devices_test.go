package compose

import (
	"context"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/sched/device"
)

func TestEachWayToAskForAGPU(t *testing.T) {
	reserves := func(request string) string {
		return "deploy: {resources: {reservations: {devices: [{" + request + "}]}}}"
	}
	for settings, want := range map[string]string{
		`gpus: all`:                           `["gpu=all"]`,
		`gpus: [{driver: amd, count: 2}]`:     `["amd.com/gpu:2"]`,
		`devices: [/dev/dri, a.org/tpu=0]`:    `["a.org/tpu=0"]`,
		`devices: ["nvidia.com/gpu=0:1"]`:     `["nvidia.com/gpu=0:1"]`,
		`runtime: nvidia`:                     `["nvidia.com/gpu=all"]`,
		`runtime: nvidia, gpus: [{count: 1}]`: `["gpu:1"]`,

		`runtime: nvidia, environment: {NVIDIA_VISIBLE_DEVICES: "0,2"}`:         `["nvidia.com/gpu=0","nvidia.com/gpu=2"]`,
		`runtime: nvidia, environment: {NVIDIA_VISIBLE_DEVICES: void}`:          "",
		reserves(`capabilities: [gpu]`):                                         `["gpu=all"]`,
		reserves(`driver: nvidia, count: 1, capabilities: [gpu, video]`):        `["nvidia.com/gpu:1"]`,
		reserves(`driver: cdi, device_ids: [a.org/gpu=x], capabilities: [gpu]`): `["a.org/gpu=x"]`,
		reserves(`driver: unknown, capabilities: [tpu]`):                        "",
	} {
		p := converts(t, "a: {image: a, "+settings+"}", map[string]string{"Deployment/a " + app + "cdi": want})
		if (len(p.Omitted) > 0) != strings.Contains(settings, "unknown") {
			t.Errorf("%s leaves out %q", settings, p.Omitted)
		}
	}
}

// gpuElsewhere is a cluster whose service a runs on m1, while m2 has a GPU.
type gpuElsewhere struct {
	operator bool // the caller lacks the role privileged
	m2       api.Fields
}

func (g gpuElsewhere) Can(context.Context, *apiv1.CanRequest) (*apiv1.CanResponse, error) {
	return &apiv1.CanResponse{Allowed: !g.operator}, nil
}

func (g gpuElsewhere) Get(_ context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	return &apiv1.GetResponse{Objects: map[string][]*apiv1.Object{
		"Machine": {
			{Key: &apiv1.Key{Name: "m1"}},
			{Key: &apiv1.Key{Name: "m2"}, Fields: g.m2, Status: api.Fields{device.FieldCDI: `["a.org/gpu=0"]`}},
		},
		"Pod": {{Fields: api.Fields{"spec.parent.object": `"deployment/p/a"`}, Status: api.Fields{"status.machine": `"m1"`}}},
	}[r.GetKind()]}, nil
}

func TestAServiceRunsWithoutAGPUThatItCannotHave(t *testing.T) {
	on := func(machine string) string {
		return `, deploy: {placement: {constraints: ["node.hostname == ` + machine + `"]}}`
	}
	for settings, why := range map[string]string{
		`gpus: all`:                              "",
		`runtime: nvidia`:                        "without nvidia.com/gpu=all, since no machine",
		`gpus: all` + on("m1"):                   "no machine",
		`gpus: all, deploy: {mode: global}`:      "its machine m1 has no CDI device",
		`gpus: all, volumes: ["/srv:/srv"]`:      "its machine m1 has no CDI device",
		`gpus: all, volumes: [/data]` + on("m2"): "",
	} {
		p := converts(t, "a: {image: a, "+settings+"}", nil)
		_, err := p.Track(t.Context(), gpuElsewhere{}, false)

		kept := p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}].Has(app + "cdi")
		if err != nil || kept != (why == "") || !strings.Contains(strings.Join(p.Omitted, ""), why) {
			t.Errorf("%s: kept: %v; %q, %v", settings, kept, p.Omitted, err)
		}
	}
}

func TestAnUnusableGPUStopsNoService(t *testing.T) {
	for why, c := range map[string]gpuElsewhere{
		"the role privileged": {operator: true},
		"drained":             {m2: api.Fields{"lifecycle.target": api.Str(api.TargetDrained)}},
	} {
		p := converts(t, "a: {image: a, gpus: all}", nil)
		_, err := p.Track(t.Context(), c, false)

		kept := p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}].Has(app + "cdi")
		if err != nil || kept || !strings.Contains(strings.Join(p.Omitted, ""), why) {
			t.Errorf("%s: kept: %v; %q, %v", why, kept, p.Omitted, err)
		}
	}
}
