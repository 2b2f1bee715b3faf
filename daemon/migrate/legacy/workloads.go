package legacy

import (
	"cmp"
	"strings"

	"starling.dev/starling/api"
)

// onLoss maps the values of spec.partition to those of spec.onLoss.
var onLoss = map[string]string{"replace": "replace", "pinned": "wait", "leased": "failover"}

func (t *translation) pod() {
	old := t.Fields.String("spec.partition")
	if now, valid := onLoss[old]; valid && !t.Fields.Has("spec.onLoss") {
		t.move("spec.partition", "spec.onLoss", api.Str(now))
		t.note("partition: %s is now onLoss: %s", old, now)
	}

	t.dropEmpty("spec.objects")
	t.dependencies("objects.require", "dependsOn")
	t.dependencies("objects.bind", "bindsTo")
}

// dependencies moves a list of keys to another field of the spec.
func (t *translation) dependencies(from, to string) {
	if !t.Fields.Has("spec."+from) || t.Fields.Has("spec."+to) {
		return
	}
	t.move("spec."+from, "spec."+to, t.mapList("spec."+from, Key))
	t.note("%s is now %s", from, to)
}

// Key translates the key of an object, such as pinneddeployment/db.
func Key(key string) string {
	if kind, rest, ok := strings.Cut(key, "/"); ok && isPinned(kind) {
		return "deployment/" + rest
	}
	return key
}

// pinnedDeployment makes the template next the spec. The template previous has no field any more: it is the revision
// that was last rolled out to all pods.
func (t *translation) pinnedDeployment() {
	t.Kind = deployment
	t.note("PinnedDeployment is now Deployment, with the fields of next directly below spec")

	t.dropEmpty("spec.next")
	t.dropEmpty("spec.previous")
	hasPrevious := false
	for _, path := range t.Fields.Paths() {
		if rest, ok := strings.CutPrefix(path, "spec.next."); ok && !t.Fields.Has("spec."+rest) {
			t.move(path, "spec."+rest, t.Fields[path])
		}
		if strings.HasPrefix(path, "spec.previous.") {
			delete(t.Fields, path)
			hasPrevious = true
		}
	}
	t.pod()
	t.rollout(hasPrevious)

	if !t.Fields.Has("spec.rollback") {
		t.Fields["spec.rollback"] = api.Duration(0)
		t.note("rollback: 0s was added, since a PinnedDeployment never rolled back by itself")
	}
}

// rollout moves the state of a rollout into the lifecycle. An apply keeps the lifecycle fields that it doesn't name,
// whereas it used to reset these two, so both are always written.
func (t *translation) rollout(hasPrevious bool) {
	percent := "100" // without a previous template, all pods ran the next one
	if hasPrevious {
		percent = cmp.Or(t.Fields["spec.percentNext"], percent)
		t.note("previous is left out: pods that don't run the newest revision run the one that was last rolled out to all pods")
	}
	if t.Fields.Has("spec.percentNext") || t.Fields.Has("spec.paused") {
		t.note("percentNext and paused are now lifecycle.percent and lifecycle.paused, which `peer roll` sets")
	}

	t.move("spec.percentNext", "lifecycle.percent", percent)
	t.move("spec.paused", "lifecycle.paused", cmp.Or(t.Fields["spec.paused"], "false"))
}
