package legacy

import (
	"strings"

	"starling.dev/starling/api"
)

// step translates the kinds, the loop and the fields that a Step names.
func (t *translation) step() {
	kind := t.Fields.String("spec.kind")
	t.replaceKind("spec.kind")
	t.kindsOfStep("spec")
	for _, path := range []string{"spec.by", "spec.notBy"} {
		t.replaceItems(path, replaceAuthor)
	}

	switch {
	case isPinned(kind):
		t.replaceItems("spec.reads", replaceDeploymentField)
	case strings.EqualFold(kind, "Pod"):
		t.replaceItems("spec.reads", replacePodField)
	}
}

// customKind translates the kinds that the steps of a Kind name.
func (t *translation) customKind() {
	for _, step := range t.Fields.Keys("spec.steps") {
		t.kindsOfStep(api.Child("spec.steps", step))
	}
}

func (t *translation) kindsOfStep(at string) {
	t.replaceKind(at + ".children")
	t.replaceItems(at+".consults", func(kind string) string {
		if isPinned(kind) {
			return deployment
		}
		return kind
	})
}

// replaceKind translates a field that holds the name of a kind.
func (t *translation) replaceKind(path string) {
	if isPinned(t.Fields.String(path)) {
		t.Fields[path] = api.Str(deployment)
		t.note("%s is now Deployment; a loop gets and writes the fields of that kind", path)
	}
}

func (t *translation) replaceItems(path string, replace func(string) string) {
	if list := t.mapList(path, replace); list != t.Fields[path] {
		t.Fields[path] = list
		t.note("%s is now %s", path, list)
	}
}

func replaceAuthor(author string) string {
	if author == "loop:pinned" {
		return "loop:deployment"
	}
	return author
}

// podFields and deploymentFields map former fields to those that replaced them.
var (
	podFields = map[string]string{
		"spec.partition":       "spec.onLoss",
		"spec.objects":         "spec.dependsOn",
		"spec.objects.require": "spec.dependsOn",
		"spec.objects.bind":    "spec.bindsTo",
	}
	deploymentFields = map[string]string{
		"spec.percentNext": "lifecycle.percent",
		"spec.paused":      "lifecycle.paused",
		"status.next":      "status.updated",
	}
)

func replacePodField(path string) string {
	if now, ok := podFields[path]; ok {
		return now
	}
	return path
}

func replaceDeploymentField(path string) string {
	if now, ok := deploymentFields[path]; ok {
		return now
	}
	for _, template := range []string{"spec.next", "spec.previous"} {
		if path == template || api.Below(path, template) {
			return replacePodField("spec" + strings.TrimPrefix(path, template))
		}
	}
	return path
}
