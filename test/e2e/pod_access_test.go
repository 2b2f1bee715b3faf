//go:build system

package e2e

import (
	"archive/tar"
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/sim/lab"
)

// toolsImage is like helloImage, and also has the programs peer and audit.
const toolsImage = "localhost/tools:1"

func (c *cluster) loadTools(t *testing.T) {
	t.Helper()
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	for _, program := range []string{c.peer, c.buildLoop(t, "audit")} {
		content, err := os.ReadFile(program)
		check(t, err)
		check(t, w.WriteHeader(&tar.Header{Name: "bin/" + filepath.Base(program), Mode: 0o755, Size: int64(len(content))}))
		_, err = w.Write(content)
		check(t, err)
	}
	check(t, w.Close())

	image, err := testimage.Image(testimage.Options{Binary: filepath.Join(c.dir, "hello")})
	check(t, err)
	image, err = mutate.AppendLayers(image, static.NewLayer(layer.Bytes(), types.DockerUncompressedLayer))
	check(t, err)
	ref, err := name.NewTag(toolsImage)
	check(t, err)

	archive := filepath.Join(t.TempDir(), "tools.tar")
	check(t, tarball.WriteToFile(archive, ref, image))
	for n := 1; n <= c.lab.Nodes(); n++ {
		c.must(t, n, "image", "load", "-f", archive)
	}
}

// withAccess returns a workload of the namespace shop on a machine. Its user is not in the image, and has no capability.
func withAccess(kind, name, access, machine string) string {
	if access != "" {
		access = "access: " + access + ", "
	}
	return fmt.Sprintf(`{kind: %s, namespace: shop, name: %s, spec: {%srequire: {side: %s}, stop: {grace: 2s}, containers: {app: {
  image: %q, args: %s, user: "4711:4711", security: {drop: [ALL], readonly: true}}}}}`+"\n",
		kind, name, access, machine, toolsImage, serve)
}

// inside runs a command line of peer in a pod of the namespace shop.
func (c *cluster) inside(t *testing.T, pod, input, line string) answer {
	t.Helper()
	return c.ask(t, 1, input, insideArgs(pod, line)...)
}

func insideArgs(pod, line string) []string {
	return append([]string{"exec", "-i", "pod/shop/" + pod, "--", "/bin/peer"}, strings.Fields(line)...)
}

const shopConfig = "{kind: Config, namespace: shop, name: settings, spec: {values: {level: debug}}}"

func TestPodsCallTheClusterWithTheirRole(t *testing.T) {
	c := withUsers(t, 2) // it has none until the last part
	c.loadTools(t)
	for _, machine := range []string{"m1", "m2"} {
		c.must(t, 1, "machine", "label", machine, "side="+machine)
	}

	c.apply(t, 1, "alice", strings.Join([]string{
		withAccess("Pod", "reader", "viewer", "m1"), withAccess("Pod", "writer", "operator", "m1"),
		withAccess("Pod", "plain", "", "m2"), withAccess("Pod", "auditor", "cluster-viewer", "m2"),
		podSpec{name: "elsewhere", args: serve}.String(),
	}, "---\n"))
	for _, pod := range []string{"reader", "writer", "plain", "auditor"} {
		c.awaitReady(t, 1, "pod/shop/"+pod)
	}

	t.Run("a viewer reads its namespace", c.podViews)
	t.Run("an operator changes its namespace", c.podOperates)
	t.Run("a pod gains nothing through another", c.podGainsNothing)
	t.Run("the socket outlasts the peer", c.socketOutlastsThePeer)
	t.Run("a deployment takes the role away at once", c.deploymentRevokes)
	t.Run("a loop runs as a pod", c.loopRunsAsAPod)
	t.Run("with users, the audit trail names the pod", c.podIsAudited)

	c.must(t, 1, "delete", "pod/shop/reader", "pod/shop/writer")
	until(t, "the sockets are gone with their pods", func() bool {
		left, err := os.ReadDir(filepath.Join(lab.DataDir, labName, "1/data/sockets"))
		return err == nil && len(left) == 0
	})
}

func (c *cluster) podViews(t *testing.T) {
	listed := c.inside(t, "reader", "", "get pods")
	says(t, listed.String(), "exit code 0", "plain", "reader", "writer")
	if strings.Contains(listed.out, "elsewhere") {
		t.Errorf("a viewer sees another namespace: %v", listed)
	}
	says(t, c.inside(t, "reader", "", "logs pod/shop/plain").String(), "exit code 0", "8080")

	refuses(t, c.inside(t, "reader", "", "get pod/default/elsewhere"), "pod/shop/reader may not read", "access: cluster-viewer")
	refuses(t, c.inside(t, "reader", shopConfig, "apply -f -"), "pod/shop/reader may not change objects", "access: operator")
	refuses(t, c.inside(t, "reader", "", "exec pod/shop/plain -- /bin/peer version"), "may not enter containers")

	says(t, c.inside(t, "auditor", "", "get pods").String(), "exit code 0", "elsewhere")
	refuses(t, c.inside(t, "auditor", shopConfig, "apply -f -"), "may not change objects")
	if a := c.inside(t, "plain", "", "get pods"); a.code == 0 {
		t.Errorf("a pod without access reaches the cluster: %v", a)
	}
}

func (c *cluster) podOperates(t *testing.T) {
	says(t, c.inside(t, "writer", shopConfig, "--author mallory apply -f -").String(), "exit code 0")
	history := c.must(t, 1, "history", "config/shop/settings", "--by", "user:*")
	says(t, history, "pod/shop/writer")
	if strings.Contains(history, "mallory") {
		t.Errorf("the pod chose its author:\n%s", history)
	}

	says(t, c.inside(t, "writer", "", "exec pod/shop/plain -- /bin/peer version").String(), "exit code 0", "dev")
	refuses(t, c.inside(t, "writer", "", "delete pod/default/elsewhere"), "may not")
}

func (c *cluster) podGainsNothing(t *testing.T) {
	for _, spec := range []string{
		withAccess("Pod", "writer", "cluster-admin", "m1"), withAccess("Deployment", "more", "cluster-viewer", "m1"),
		withAccess("Pod", "auditor", "", "m2"),
	} {
		refuses(t, c.inside(t, "writer", spec, "apply -f -"), "spec.access", "equals root")
	}
	for _, line := range []string{"exec pod/shop/auditor -- /bin/peer version", "cp /etc/passwd pod/shop/auditor:/tmp/passwd"} {
		refuses(t, c.inside(t, "writer", "", line), "spec.access", "equals root")
	}

	c.apply(t, 1, "alice", withAccess("Pod", "auditor", "viewer", "m2"))
	refuses(t, c.inside(t, "writer", "", "rollback pod/shop/auditor"), "spec.access", "equals root")
	refuses(t, c.inside(t, "writer", "", "invite"), "access: cluster-admin")
}

func (c *cluster) socketOutlastsThePeer(t *testing.T) {
	pid := c.current(t, 1, "pod/shop/reader").number("containers.app.pid")
	check(t, c.lab.KillPeer(1))
	check(t, c.lab.Start(t.Context(), 1))

	until(t, "the pod reaches the new peer", func() bool { return c.inside(t, "reader", "", "get pod/shop/reader").code == 0 })
	if now := c.awaitReady(t, 1, "pod/shop/reader").number("containers.app.pid"); now != pid {
		t.Errorf("the container was restarted: process %d, then %d", pid, now)
	}
	c.awaitPhase(t, 1, "m2", "ready")
}

func (c *cluster) deploymentRevokes(t *testing.T) {
	c.apply(t, 1, "alice", withAccess("Deployment", "bot", "operator", "m2"))
	c.awaitReady(t, 1, "deployment/shop/bot")
	var pod string
	for word := range strings.FieldsSeq(c.must(t, 1, "get", "pods", "-n", "shop")) {
		if _, rest, found := strings.Cut(word, "bot-"); found {
			pod = "bot-" + rest
		}
	}

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	args := append([]string{"--socket", c.lab.Socket(1)}, insideArgs(pod, "exec pod/shop/plain -- /bin/hello --listen [::]:8081")...)
	session := exec.CommandContext(ctx, c.peer, args...)
	out, err := session.StdoutPipe()
	check(t, err)
	session.Stderr = session.Stdout
	check(t, session.Start())
	first, _ := bufio.NewReader(out).ReadString('\n')
	says(t, first, "8081")

	// No machine can take the new pod, so the old one stays.
	c.apply(t, 2, "alice", withAccess("Deployment", "bot", "viewer", "nowhere"))
	_, _ = io.Copy(io.Discard, out)
	if err := session.Wait(); err == nil || ctx.Err() != nil {
		t.Errorf("the pod's open exec was not cut off: %v, %v", err, ctx.Err())
	}
	refuses(t, c.inside(t, pod, shopConfig, "apply -f -"), "may not change objects")
	says(t, c.inside(t, pod, "", "get pods -n shop").String(), "exit code 0", "reader")

	c.apply(t, 2, "alice", withAccess("Deployment", "bot", "", "nowhere"))
	refuses(t, c.inside(t, pod, "", "get pods -n shop"), "has lost its access")
	c.must(t, 1, "delete", "deployment/shop/bot")
}

func (c *cluster) loopRunsAsAPod(t *testing.T) {
	c.apply(t, 1, "alice", fmt.Sprintf(`{kind: Deployment, name: audit, spec: {perMachine: true, access: cluster-admin, stop: {grace: 2s},
  containers: {app: {image: %q, command: [/bin/audit]}}}}`, toolsImage))
	c.awaitSaid(t, 1, "declared by loop audit in pod/default/audit-", "history", "step/audit-check")
	c.await(t, 1, "step/audit-check", "part of the lifecycle", seen.ready)

	c.apply(t, 1, "alice", podSpec{name: "checked", args: serve}.String())
	c.await(t, 1, "checked", "checked by the loop", func(s seen) bool { return s.ready() && s.status("loops.audit.trusted") == "localhost/" })
	c.must(t, 1, "delete", "step/audit-check", "deployment/audit")
}

func (c *cluster) podIsAudited(t *testing.T) {
	c.must(t, 1, "user", "add", "alice", "--key", c.laptop(t, "ed25519").publicKey())
	refuses(t, c.inside(t, "reader", shopConfig, "apply -f -"), "access: operator")
	refuses(t, c.inside(t, "writer", "", "user grant alice viewer --namespace shop"), "access: cluster-admin")

	says(t, c.inside(t, "writer", "", "exec pod/shop/plain -- /bin/peer version").String(), "exit code 0")
	says(t, c.must(t, 1, "history", "--audit", "--by", "user:pod/shop/*"), "user:pod/shop/writer", "exec", "pod/shop/plain")
}
