package oci

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"starling.dev/starling/kinds/host"
)

// hashed lists the properties that require a new container when they change. It leaves out
// those that take effect without one: the restart policy, how to stop, the ports, reservations, and the
// content of hosts and resolv.conf.
//
// Invariant: a field added later is omitted when empty, so that an upgraded peer finds the
// hashes of running containers unchanged and adopts them.
type hashed struct {
	NetNS     string            `json:"netns,omitempty"`
	Hostname  string            `json:"hostname,omitempty"`
	Alias     string            `json:"alias,omitempty"`
	Rerun     string            `json:"rerun,omitempty"`
	Access    string            `json:"access,omitempty"`
	Image     string            `json:"image,omitempty"` // digest, else reference
	Command   []string          `json:"command,omitempty"`
	Args      []string          `json:"args,omitempty"`
	Env       map[string]string `json:"env,omitempty"`
	EnvFile   string            `json:"envfile,omitempty"`
	WorkDir   string            `json:"workdir,omitempty"`
	User      string            `json:"user,omitempty"`
	CPU       int64             `json:"cpu,omitempty"`
	Memory    int64             `json:"memory,omitempty"`
	Disk      int64             `json:"disk,omitempty"`
	Procs     int64             `json:"processes,omitempty"`
	Mounts    []hashedMount     `json:"mounts,omitempty"`
	Runtime   string            `json:"runtime,omitempty"`
	Logs      int64             `json:"logs,omitempty"`
	Isolation host.Isolation    `json:"isolation,omitzero"`

	SkipEntrypoint bool        `json:"skipEntrypoint,omitempty"`
	PostStart      []host.Hook `json:"postStart,omitempty"`
}

type hashedMount struct {
	Source   string `json:"source"`
	Target   string `json:"target"`
	ReadOnly bool   `json:"readonly,omitempty"`
	Files    string `json:"files,omitempty"`

	Root    host.Attributes `json:"root,omitzero"`
	Subpath string          `json:"subpath,omitempty"`
}

// specHash returns the hash that identifies a container's spec within its pod.
func specHash(pod host.PodSandbox, spec host.ContainerSpec) string {
	h := hashed{
		NetNS: pod.NetNS, Hostname: pod.Hostname, Alias: pod.Alias, Rerun: pod.Rerun, Access: pod.Access,
		Image: spec.Digest, Command: spec.Command, Args: spec.Args, Env: spec.Env, EnvFile: spec.EnvFile,
		WorkDir: spec.WorkDir, User: spec.User, CPU: spec.CPU, Memory: spec.Memory, Disk: spec.Disk,
		Procs: spec.Processes, Runtime: spec.Runtime, Logs: spec.Logs, Isolation: spec.Isolation,
		SkipEntrypoint: spec.SkipEntrypoint, PostStart: spec.PostStart,
	}
	if h.Image == "" {
		h.Image = spec.Image
	}
	for _, m := range spec.Mounts {
		h.Mounts = append(h.Mounts, hashedMount{m.Source, m.Target, m.ReadOnly, m.Files, m.Root, m.Subpath})
	}
	text, err := json.Marshal(h)
	if err != nil {
		panic("strings, numbers and maps of strings marshal: " + err.Error())
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}
