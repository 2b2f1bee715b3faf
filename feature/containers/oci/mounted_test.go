package oci

import (
	"slices"
	"testing"
)

func TestFilesThatAMountReplacesAreNotHidden(t *testing.T) {
	image := rootWith(t, map[string]string{"www/index.html": "", "www/settings.json": ""})
	container := rootWith(t, map[string]string{"www/settings.json": "", "conf/a": ""})
	if got := hiddenNames(image, container, "/www"); !slices.Equal(got, []string{"index.html"}) {
		t.Errorf("got %q", got)
	}
	if got := hiddenNames(image, container, "/conf"); len(got) > 0 {
		t.Errorf("got %q", got)
	}
}
