package compose

import "testing"

func TestAdmitNamesProjectsForAServiceOrTheWholeFile(t *testing.T) {
	converts(t, "a: {image: a, x-admit: [My_Blog]}, b: {image: b, x-admit: '*'}, c: {image: c}}\nx-admit: [wiki]\nvolumes: {",
		map[string]string{
			"Service/a spec.admit": `["my-blog","wiki"]`, "Service/b spec.admit": `["*","wiki"]`, "Service/c spec.admit": `["wiki"]`,
			"Deployment/a spec.admit": "",
		})

	for _, value := range []string{"true", "'blog, wiki'", "{blog: 80}", "[shop-*]", "[blog/web]"} {
		if _, err := read(t, "a: {image: a, x-admit: "+value+"}", Options{}); err == nil {
			t.Errorf("x-admit: %s is accepted", value)
		}
	}
}

func TestMetadataIsOpenedOnlyOnRequest(t *testing.T) {
	converts(t, "a: {image: a, x-metadata: true}, b: {image: b}", map[string]string{
		"Deployment/a spec.network.metadata": "true", "Deployment/b spec.network.metadata": "",
	})
}
