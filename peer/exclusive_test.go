package peer

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func published(kind, project string, port int) string {
	const spec = "---\n{kind: %s, name: web, namespace: %s, spec: {network: {publish: true}, " +
		"containers: {app: {image: localhost/hello:1, ports: {http: 80}, hostPorts: {http: %d}}}}}\n"
	return fmt.Sprintf(spec, kind, project, port)
}

func TestAPortIsPublishedOnce(t *testing.T) {
	const ranged = `{kind: Pod, name: rtp, spec: {network: {publish: true, portRanges: [8000-9000]}, containers: {app: {image: a}}}}`
	c := newCluster(t, 2)
	c.run(3 * time.Second)
	c.mustApply(1, published("Deployment", "a", 8080))
	c.run(5 * time.Second)

	for specs, want := range map[string]string{
		published("Deployment", "b", 8080): "the published port 8080 belongs to deployment/a/web; publish another port",
		published("Pod", "b", 8080):        "8080 belongs to deployment/a/web",
		published("Job", "b", 8080):        "8080 belongs to deployment/a/web",
		ranged:                             "8080 belongs to deployment/a/web",
		published("Pod", "b", 81) + published("Deployment", "c", 81): "81 belongs to pod/b/web",
	} {
		if a := c.apply(2, specs); a.Err == nil || !strings.Contains(a.Err.Message, want) {
			t.Errorf("got %v, want %q", a.Err, want)
		}
	}
	c.mustApply(2, published("Deployment", "b", 8080)+published("Deployment", "a", 8081))
}

func TestAPortIsFreeOnceItsOldPodIsGone(t *testing.T) {
	c := newCluster(t, 2)
	c.run(3 * time.Second)
	c.mustApply(1, published("Deployment", "a", 8080))
	c.run(5 * time.Second)

	c.mustApply(1, strings.Replace(published("Deployment", "a", 8081), "network:", "require: {nowhere: x}, network:", 1))
	c.run(5 * time.Second)
	if a := c.apply(2, published("Deployment", "b", 8080)); a.Err == nil || !strings.Contains(a.Err.Message, "rollout of deployment/a") {
		t.Errorf("during the rollout: %v", a.Err)
	}

	c.mustApply(1, published("Deployment", "a", 8081))
	c.run(30 * time.Second)
	c.mustApply(2, published("Deployment", "b", 8080))
}
