package api_test

import (
	"maps"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
)

// fitDeployment makes the fields of a deployment valid together.
func fitDeployment(t *rapid.T, f api.Fields) {
	delete(f, "spec.perMachine")
	fitTogether(t, f, "spec")
	if len(f.Keys("spec.volumes")) > 0 {
		delete(f, "spec.shareVolumes")
	}
	f["spec.scaling"] = api.Str("autoscaler")
	for _, path := range []string{"spec.replicas", "lifecycle.percent", "spec.surge", "spec.unavailable"} {
		f[path] = api.Int(rapid.IntRange(1, 100).Draw(t, path))
	}
	if f.Bool("spec.rollbackOnErrors") {
		f["spec.rollback"] = `"1m"`
	}
	if len(f.Keys("spec.update")) > 0 {
		f["spec.update.schedule"], f["spec.update.timeZone"], f["spec.update.minAge"] = `"0 4 * * *"`, `"UTC"`, `"1h"`
	}
	if f.Has("spec.update.except") {
		f["spec.update.except"] = api.List(f.Keys("spec.containers")...)
	}

	scales := len(f.Sub("spec.scale")) > 0 && len(f.Keys("spec.volumes")) == 0
	maps.DeleteFunc(f, func(path, _ string) bool { return api.Below(path, "spec.scale") })
	if scales {
		delete(f, "spec.scaling")
		delete(f, "spec.replicas")
		f["spec.scale.max"], f["spec.scale.requests"] = api.Int(5), api.Int(100)
	}
}
