package compose

import (
	"strings"
	"testing"
)

func TestStartFirstOverlapsOnAVolumeOnlyWhereThatIsSafe(t *testing.T) {
	const first = "update_config: {order: start-first}"
	for name, tt := range map[string]struct{ service, shares, omitted string }{
		"read-only":      {"deploy: {" + first + "}, volumes: ['data:/v:ro']", "true", ""},
		"replicas":       {"deploy: {replicas: 2, " + first + "}, volumes: ['data:/v']", "true", ""},
		"opted in":       {"deploy: {" + first + "}, volumes: ['data:/v'], x-share-volumes: true", "true", ""},
		"no volume":      {"deploy: {" + first + "}", "", ""},
		"stop-first":     {"deploy: {replicas: 2}, volumes: ['data:/v']", "", ""},
		"one writer":     {"deploy: {" + first + "}, volumes: ['data:/v']", "", "set x-share-volumes: true"},
		"without a name": {"deploy: {" + first + "}, volumes: ['/v'], x-share-volumes: true", "", "name it"},
		"only the field": {"volumes: ['data:/v'], x-share-volumes: true", "", "no effect without"},
		"a guest writes": {"deploy: {" + first + "}}, b: {image: b, network_mode: 'service:a', volumes: ['data:/v']", "", "x-share-volumes"},
	} {
		t.Run(name, func(t *testing.T) {
			p := converts(t, "a: {image: a, "+tt.service+"}}\nvolumes: {data: {}", map[string]string{"Deployment/a spec.shareVolumes": tt.shares})
			if got := strings.Join(p.Omitted, "\n"); !strings.Contains(got, tt.omitted) || (got == "") != (tt.omitted == "") {
				t.Errorf("left out %q, want %q", got, tt.omitted)
			}
		})
	}
}

func TestExtensionsSayWhatAServiceNeedsOfItsData(t *testing.T) {
	converts(t, "a: {image: a, scale: 2, volumes: [/v], x-replicates: true, x-disposable: true}", map[string]string{
		"Deployment/a spec.replicates": "true", "Deployment/a spec.disposable": "true",
	})
	if _, err := read(t, "a: {image: a, x-replicates: sure}", Options{}); err == nil {
		t.Error("a value that is neither true nor false is accepted")
	}
}
