package versus

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

//go:embed testdata/kubernetes
var kubernetesFiles embed.FS

// kubernetes is one machine with etcd, the control plane, a kubelet and kube-proxy. It has no DNS and no ingress.
type kubernetes struct {
	sandbox
	workshop workshop
}

func (k *kubernetes) kubectl() command {
	return inSandbox.with("kubectl", "--kubeconfig", k.dir+"/kubeconfig", "--cache-dir", k.dir+"/cache")
}

func (k *kubernetes) start(ctx context.Context, archive string) error {
	if kubeletRuns() {
		return errors.New("this computer already runs a kubelet, whose cgroups a second one would remove; choose other rivals with -beside")
	}
	if err := k.sandbox.create(ctx); err != nil {
		return err
	}
	pause, err := k.writeFiles(ctx)
	if err != nil {
		return err
	}

	// All processes and mounts end with unshare, also those of the pods.
	err = k.spawn("env", "--chdir", k.dir, "ADDRESS="+address,
		"unshare", "--mount", "--pid", "--mount-proc", "--kill-child", "bash", "node", archive, pause)
	if err != nil {
		return err
	}

	node, ready := k.daemons[0].Process.Pid, false
	err = until(ctx, "Kubernetes takes pods", func() bool {
		ready = k.takesPods(ctx)
		return ready || processes()[node] == nil
	})
	if !ready {
		ends, _ := run(context.WithoutCancel(ctx), "", "sh", "-c", `tail -n 3 "$0"/*.log`, k.dir) // there may be no logs
		return errors.Join(err, fmt.Errorf("the node did not start; its logs end with:\n%s", ends))
	}
	return nil
}

// writeFiles fills the node's directory, and returns the archive of the image that each pod needs.
func (k *kubernetes) writeFiles(ctx context.Context) (string, error) {
	files, err := fs.Sub(kubernetesFiles, "testdata/kubernetes")
	if err == nil {
		err = os.CopyFS(k.dir, files)
	}
	if err == nil {
		err = certify(ctx, k.dir, "IP:127.0.0.1")
	}
	if err == nil {
		err = command{"clang"}.run(ctx, "-static", "-Os", "-o", k.dir+"/pause", k.dir+"/pause.c")
	}
	if err != nil {
		return "", err
	}
	return k.workshop.pack(ctx, k.dir+"/pause", "localhost/pause:1")
}

// takesPods reports whether the node is ready, and the account exists without which no pod is admitted.
func (k *kubernetes) takesPods(ctx context.Context) bool {
	return k.kubectl().run(ctx, "wait", "--for=condition=Ready", "node/node") == nil &&
		k.kubectl().run(ctx, "get", "serviceaccount/default") == nil
}

// kubernetesDeployment is a deployment, for a name, a count, an image, arguments, and further fields of it and of its container.
const kubernetesDeployment = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  replicas: %[2]d
  selector: {matchLabels: {app: %[1]s}}
  %[5]s
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      containers: [{name: app, image: %[3]q, args: %[4]s, ports: [{containerPort: 8080}], %[6]s}]
`

func (k *kubernetes) put(ctx context.Context, s service) error {
	var bounds, probe string
	if s.probed {
		bounds = "strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}"
		probe = "readinessProbe: {httpGet: {port: 8080, path: /}}"
	}

	spec := fmt.Sprintf(kubernetesDeployment, s.name, s.replicas, appImage, s.argumentList(), bounds, probe)
	_, err := run(ctx, spec, k.kubectl().with("apply", "-f", "-")...)
	return err
}

func (k *kubernetes) list(ctx context.Context) error { return k.kubectl().run(ctx, "get", "pods") }

func (k *kubernetes) expose(ctx context.Context, name string) (endpoint, error) {
	ip, err := run(ctx, "", k.kubectl().with("expose", "deployment/"+name, "-o", "jsonpath={.spec.clusterIP}")...)
	return endpoint{sandboxNamespace, ip}, err
}

func (k *kubernetes) configs() configAPI {
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(read("%s/certificate.pem", k.dir)))

	return configAPI{
		transport: &http.Transport{DialContext: sandboxNamespace.dial, TLSClientConfig: &tls.Config{RootCAs: trusted}},
		token:     "bench",
		write: func(name, value string, exists bool) (method, url, body string) {
			const all = "https://127.0.0.1:6443/api/v1/namespaces/default/configmaps"
			body = fmt.Sprintf(`{"metadata": {"name": %q}, "data": {"value": %q}}`, name, value)
			if exists {
				return http.MethodPut, all + "/" + name, body
			}
			return http.MethodPost, all, body
		},
	}
}

func (k *kubernetes) stop(ctx context.Context) (err error) {
	if len(k.daemons) > 0 {
		_ = k.daemons[0].Process.Kill() // it may have ended
		err = until(ctx, "the cgroups of the pods are empty", removePodCgroups)
	}
	return errors.Join(err, k.sandbox.remove(ctx))
}

func kubeletRuns() bool {
	for _, args := range processes() {
		if filepath.Base(args[0]) == "kubelet" {
			return true
		}
	}
	return false
}

// removePodCgroups removes the kubelet's cgroups that have no processes, and reports whether all are gone.
func removePodCgroups() bool {
	var groups []string
	_ = filepath.WalkDir("/sys/fs/cgroup", func(path string, entry fs.DirEntry, err error) error { // it skips all errors
		if err == nil && entry.IsDir() && strings.Contains(path+"/", "/kubepods/") {
			groups = append(groups, path)
		}
		return nil
	})

	for _, group := range slices.Backward(groups) {
		if syscall.Rmdir(group) != nil {
			return false
		}
	}
	return true
}
