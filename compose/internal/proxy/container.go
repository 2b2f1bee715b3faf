package proxy

import (
	"cmp"
	"maps"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/compose/internal/computer"
)

// Container is a service that may be a proxy.
type Container struct {
	// Service has the variables of its env_file in its environment.
	Service types.ServiceConfig
	Project *types.Project
	// Computer has the files that the service mounts.
	Computer computer.Access
	// BoundTo is the address of the published ports that name none.
	BoundTo string
	// Unreadable is the error of reading its env_file.
	Unreadable error
}

// imageName returns the last part of the image's name, without its tag.
func (c Container) imageName() string {
	name, _, _ := strings.Cut(c.Service.Image, "@")
	name, _, _ = strings.Cut(path.Base(name), ":")
	return name
}

func (c Container) words() []string { return slices.Concat(c.Service.Entrypoint, c.Service.Command) }

func (c Container) variable(name string) string { return c.Service.Environment.ToMapping()[name] }

// runsScript reports whether another command than a program starts the container, and may give it any settings.
func (c Container) runsScript(program ...string) bool {
	words := c.words()
	return len(words) > 0 && !strings.HasPrefix(words[0], "-") && !slices.Contains(program, path.Base(words[0]))
}

func (c Container) hasDockerSocket() bool {
	return slices.ContainsFunc(c.Service.Volumes, func(v types.ServiceVolumeConfig) bool { return path.Base(v.Target) == "docker.sock" })
}

// WithComposeLabels returns some labels together with those that Compose adds to the container.
func (c Container) WithComposeLabels(labels map[string]string) map[string]string {
	all := map[string]string{"com.docker.compose.service": c.Service.Name, "com.docker.compose.project": c.Project.Name}
	maps.Copy(all, labels)
	return all
}

// networkOwner returns the service whose network the container uses. That is mostly its own.
func (c Container) networkOwner() types.ServiceConfig {
	if name, shares := strings.CutPrefix(c.Service.NetworkMode, types.ServicePrefix); shares {
		return c.Project.AllServices()[name]
	}
	return c.Service
}

// IsOnBridge reports whether the container is on Docker's default network, and so on none of a project.
func (c Container) IsOnBridge() bool { return c.networkOwner().NetworkMode == "bridge" }

// networks returns the names that the container's networks have in Docker.
func (c Container) networks() (names []string) {
	for key := range c.networkOwner().Networks {
		names = append(names, c.Project.Networks[key].Name)
	}
	return names
}

// ExternalNetworks returns the sorted names of the container's networks that another project, or a person, has created.
func (c Container) ExternalNetworks() (names []string) {
	for key := range c.networkOwner().Networks {
		if n := c.Project.Networks[key]; n.External {
			names = append(names, n.Name)
		}
	}
	slices.Sort(names)
	return names
}

// isOnAny reports whether the container is on one of some networks.
func (c Container) isOnAny(networks []string) bool {
	return slices.ContainsFunc(c.networks(), func(name string) bool { return slices.Contains(networks, name) })
}

// Reaches reports whether the container can connect to another. One without networks is unknown, or has that of the machine, or
// Docker's bridge.
func (c Container) Reaches(other Container) bool {
	return len(c.networks()) == 0 || len(other.networks()) == 0 || other.isOnAny(c.networks())
}

// IsAllAddresses reports whether a socket that is bound to an address accepts connections at any address.
func IsAllAddresses(address string) bool {
	return slices.Contains([]string{"", "0.0.0.0", "::"}, address)
}

func isWebPort(port string) bool { return port == "80" || port == "443" }

// The ranks of a proxy's listeners. Sites have only the ports 80 and 443, so they replace only the listeners of the highest rank:
// a firewall may protect the others.
const (
	unpublished = iota
	atOtherPort
	fromWebPort // port 80 or 443 of the container, at another of the machine
	atWebPort
)

// rank returns the rank of the listener at an address such as ":80".
func (c Container) rank(address string) int {
	host, port, err := net.SplitHostPort(strings.TrimSuffix(strings.ToLower(address), "/tcp"))
	if err != nil || !IsAllAddresses(host) || strings.HasSuffix(port, "/udp") {
		return unpublished
	}

	switch published := c.published(port); {
	case len(published) == 0:
		return unpublished
	case slices.ContainsFunc(published, isWebPort):
		return atWebPort
	case isWebPort(port):
		return fromWebPort
	}
	return atOtherPort
}

// published returns the TCP ports that lead to a port of the container from all addresses of the machine.
func (c Container) published(port string) (list []string) {
	owner := c.networkOwner()
	if owner.NetworkMode == "host" {
		return []string{port}
	}

	for _, p := range owner.Ports {
		isTCP := strings.EqualFold(cmp.Or(p.Protocol, "tcp"), "tcp")
		if isTCP && strconv.Itoa(int(p.Target)) == port && IsAllAddresses(cmp.Or(p.HostIP, c.BoundTo)) {
			list = append(list, p.Published)
		}
	}
	return list
}

// public returns the names of the listeners that sites replace. addresses holds those of all listeners, by name.
func (c Container) public(addresses map[string]string) []string {
	byRank := map[int][]string{}
	for _, name := range slices.Sorted(maps.Keys(addresses)) {
		rank := c.rank(addresses[name])
		byRank[rank] = append(byRank[rank], name)
	}

	switch {
	case len(byRank[atWebPort]) > 0:
		return byRank[atWebPort]
	case len(byRank[fromWebPort]) > 0:
		return byRank[fromWebPort]
	case len(byRank[atOtherPort]) == 1:
		return byRank[atOtherPort]
	}
	return nil
}
