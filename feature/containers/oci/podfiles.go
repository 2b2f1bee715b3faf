package oci

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"

	"starling.dev/starling/kinds/host"
)

func (r *Runtime) podsDir() string { return filepath.Join(r.cfg.StateDir, "pods") }

func (r *Runtime) podDir(podID string) string { return filepath.Join(r.podsDir(), podID) }

func (r *Runtime) logDir(podID, container string) string {
	return filepath.Join(r.podDir(podID), "logs", container)
}

func (r *Runtime) etcDir(podID string) string { return filepath.Join(r.podDir(podID), "etc") }

// etcFiles returns the files of a pod that are mounted into its containers' /etc. What the
// pod doesn't set comes from the machine.
func etcFiles(pod host.PodSandbox) map[string]string {
	return map[string]string{
		"hostname":    pod.Hostname + "\n",
		"hosts":       cmp.Or(pod.Hosts, localHosts),
		"resolv.conf": cmp.Or(pod.Resolv, machineResolv()),
	}
}

// withMachineNames returns a pod with the names of this machine filled in, if it asks for them.
func withMachineNames(pod host.PodSandbox) host.PodSandbox {
	if !pod.MachineNames {
		return pod
	}

	// The pod gets the defaults for whatever the machine lacks.
	name, _ := os.Hostname()
	hosts, _ := os.ReadFile("/etc/hosts")
	resolv, _ := os.ReadFile("/etc/resolv.conf")

	pod.Hostname, pod.Resolv = cmp.Or(pod.Hostname, name), string(resolv)
	pod.Hosts = strings.TrimSuffix(cmp.Or(string(hosts), localHosts), "\n") + "\n" + pod.Hosts
	return pod
}

const localHosts = "127.0.0.1 localhost\n::1 localhost\n"

// machineResolv returns the machine's own resolv.conf, or "" if it has none. If
// systemd-resolved runs, it returns the file with the upstream servers, because no pod can
// reach the loopback address on which systemd-resolved listens.
func machineResolv() string {
	for _, path := range []string{"/run/systemd/resolve/resolv.conf", "/etc/resolv.conf"} {
		if text, err := os.ReadFile(path); err == nil {
			return string(text)
		}
	}
	return ""
}

// writePodFiles updates the pod's files. It writes them in place and never replaces them:
// containers have the files themselves mounted, and so see the new content.
func (r *Runtime) writePodFiles(pod host.PodSandbox) error {
	dir := r.etcDir(pod.ID)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("make the pod's directory: %w", err)
	}
	for name, content := range etcFiles(withMachineNames(pod)) {
		path := filepath.Join(dir, name)
		if holds(path, content) {
			continue
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			return fmt.Errorf("write the pod's /etc/%s: %w", name, err)
		}
	}
	return nil
}

// holds reports whether a file has exactly this content. It reads hardly more than that, since the
// pod can write to the file and make it as large as the disk.
func holds(path, content string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	have, err := io.ReadAll(io.LimitReader(f, int64(len(content))+1))
	return err == nil && string(have) == content
}

// etcMounts mounts the pod's files into a container, except where the container has its own
// mount. With Docker's defaults, they also lie on top of a writable /etc, and are read-only if the image's files are.
func (r *Runtime) etcMounts(pod host.PodSandbox, spec host.ContainerSpec) []specs.Mount {
	taken := map[string]bool{}
	for _, m := range spec.Mounts {
		target := filepath.Clean(m.Target)
		taken[target] = target != "/etc" || m.ReadOnly || !spec.Isolation.DockerDefaults
	}
	var mounts []specs.Mount
	for _, name := range []string{"hostname", "hosts", "resolv.conf"} {
		target := "/etc/" + name
		if taken[target] || taken["/etc"] {
			continue
		}
		mounts = append(mounts, bind(filepath.Join(r.etcDir(pod.ID), name), target, spec.Isolation.DockerDefaults && spec.Isolation.ReadOnly))
	}
	return mounts
}

func bind(source, target string, readOnly bool) specs.Mount {
	options := []string{"rbind", "rprivate", "rw"}
	if readOnly {
		options = []string{"rbind", "rprivate", "ro", "rro"} // the latter covers the mounts below
	}
	return specs.Mount{Type: "bind", Source: source, Destination: target, Options: options}
}

// removePodFiles removes the pod's directory with its logs.
func (r *Runtime) removePodFiles(podID string) error {
	if err := os.RemoveAll(r.podDir(podID)); err != nil {
		return fmt.Errorf("remove the pod's directory: %w", err)
	}
	return nil
}

// podDirs lists the IDs of the pods that have a directory.
func (r *Runtime) podDirs() ([]string, error) {
	entries, err := os.ReadDir(r.podsDir())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the pods' directories: %w", err)
	}
	var ids []string
	for _, e := range entries {
		if e.IsDir() {
			ids = append(ids, e.Name())
		}
	}
	return ids, nil
}
