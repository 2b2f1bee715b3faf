package docker

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// Container is a part of the output of `docker inspect`.
type Container struct {
	ID, Name string
	// Image is the ID of the image that it was created from. The image's tag may have moved since.
	Image string
	// ImageManifestDescriptor names the image's part for the container's platform. Docker reports it since version 28, with
	// containerd's image store.
	ImageManifestDescriptor descriptor

	State struct {
		Running   bool
		StartedAt string
		Health    struct{ Status string }
	}
	Config struct {
		Image        string // as it was written
		Env          []string
		Labels       map[string]string
		ExposedPorts map[string]struct{} // as in 80/tcp
	}
	HostConfig struct {
		RestartPolicy struct {
			Name              string
			MaximumRetryCount int
		}
		PortBindings map[string][]Binding // by the container's port, as in 80/tcp
		ExtraHosts   []string             // as in NAME:ADDRESS
	}
	NetworkSettings struct {
		Networks map[string]struct{ IPAddress, Gateway string }
	}
	Mounts []Mount
}

// Binding is a port of the machine that leads to a container. An empty address means all, and an empty port one of Docker's choice.
type Binding struct{ HostIP, HostPort string }

// The types of the mounts that keep data.
const (
	TypeVolume = "volume"
	TypeBind   = "bind"
)

// Mount is a mount of a container.
type Mount struct {
	Type string
	// Name is that of a volume. Source is a path of the machine, and Destination one of the container.
	Name, Source, Destination string
	RW                        bool
}

// IsAnonymous reports whether the mount is a volume whose name Docker has chosen.
func (m Mount) IsAnonymous() bool {
	id, err := hex.DecodeString(m.Name)
	return m.Type == TypeVolume && err == nil && len(id) == 32
}

const composeLabel = "com.docker.compose."

// Project returns the Compose project, or "" unless the container is one of a service. Those of `docker compose run` are not.
// Nor are those that have only inherited the labels of an image that Compose has built.
func (c Container) Project() string {
	if !strings.EqualFold(c.Config.Labels[composeLabel+"oneoff"], "false") {
		return ""
	}
	return c.Config.Labels[composeLabel+"project"]
}

// Service returns the Compose service.
func (c Container) Service() string { return c.Config.Labels[composeLabel+"service"] }

// Replica returns the container's number within its service.
func (c Container) Replica() int {
	n, _ := strconv.Atoi(c.Config.Labels[composeLabel+"container-number"]) // 0 if there is none
	return n
}

// Files returns the Compose files that the container was made from.
func (c Container) Files() []string {
	return strings.FieldsFunc(c.Config.Labels[composeLabel+"project.config_files"], func(r rune) bool { return r == ',' })
}

// ExtraHosts returns the names that the container has been given addresses for.
func (c Container) ExtraHosts() (names []string) {
	for _, entry := range c.HostConfig.ExtraHosts {
		name, _, _ := strings.Cut(entry, ":")
		names = append(names, name)
	}
	return names
}

// Variable returns the value of an environment variable.
func (c Container) Variable(name string) (value string, set bool) {
	for _, entry := range c.Config.Env {
		if value, set = strings.CutPrefix(entry, name+"="); set {
			return value, true
		}
	}
	return "", false
}

// Restart returns the restart policy, as [SetRestart] takes it.
func (c Container) Restart() string {
	policy := c.HostConfig.RestartPolicy
	if policy.MaximumRetryCount > 0 {
		return fmt.Sprint(policy.Name, ":", policy.MaximumRetryCount)
	}
	return cmp.Or(policy.Name, "no")
}

// Publishes reports whether a port of the machine leads to the container.
func (c Container) Publishes(port string) bool {
	for _, bindings := range c.HostConfig.PortBindings {
		for _, b := range bindings {
			if b.HostPort == port {
				return true
			}
		}
	}
	return false
}
