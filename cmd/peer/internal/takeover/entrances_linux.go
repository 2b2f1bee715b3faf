package takeover

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/takeover/docker"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/netstack"
)

// checkEntrances looks for the ways by which clients reach a service in Docker, and won't afterwards. A shakedown does not notice them,
// since its ports are closed. Unless the person has accepted the loss, it is refused.
func (p *Plan) checkEntrances(others []docker.Container, accepted bool) {
	var losses []string
	for _, name := range slices.Sorted(maps.Keys(p.containers)) {
		lost := slices.Concat(p.project.Unserved(name), p.lostPorts(name), p.lostProxies(name, others))
		if len(lost) > 0 {
			losses = append(losses, fmt.Sprintf("clients will no longer reach %s through %s", name, strings.Join(lost, ", ")))
		}
	}

	remedy := ""
	if len(losses) > 0 {
		remedy = "Change the settings listed above, publish a port, or add a Site with -f. "
	}
	losses = append(losses, p.strandedTunnels(others)...)

	if accepted {
		p.Warnings = append(p.Warnings, losses...)
	} else if len(losses) > 0 {
		p.refuse("%s\nDocker still serves. %sTo take over anyway, add --allow-unreachable", strings.Join(losses, "\n"), remedy)
	}
}

// lostPorts returns the ports of the machine that lead to a service only in Docker.
func (p *Plan) lostPorts(service string) (lost []string) {
	f := p.fields(p.project.Services[service].Workload)
	if sharesNetwork(f) { // Docker ignores its ports, too
		return nil
	}

	public, local := pod.HostPorts(f), pod.LoopbackPorts(f)
	for target, bindings := range p.containers[service][0].HostConfig.PortBindings {
		for _, b := range bindings {
			address, _ := netip.ParseAddr(b.HostIP) // none means all
			kept := publishes(public, b, target) || (address.IsLoopback() && publishes(local, b, target))
			if !kept && !isSkipped(f, b) {
				lost = append(lost, describePort(b, target))
			}
		}
	}

	const shown = 5 // a range may have thousands
	lost = slices.Compact(slices.Sorted(slices.Values(lost)))
	if len(lost) > shown {
		return append(lost[:shown], fmt.Sprintf("%d more ports", len(lost)-shown))
	}
	return lost
}

// publishes reports whether one of some ports replaces a binding for a container's port, such as 80/tcp.
func publishes(ports []netstack.PodPort, b docker.Binding, target string) bool {
	number, protocol, _ := strings.Cut(target, "/")
	inside, _ := strconv.Atoi(number)
	outside, _ := strconv.Atoi(b.HostPort) // 0 if Docker chooses it, maybe from a range
	return protocol != "sctp" && slices.ContainsFunc(ports, func(p netstack.PodPort) bool {
		return int(p.Pod) == inside && (outside == 0 || int(p.Host) == outside)
	})
}

// isSkipped reports whether a binding is for one of the cluster's ports in a published range. The range skips it, and its programs
// take another.
func isSkipped(f api.Fields, b docker.Binding) bool {
	port, _ := strconv.Atoi(b.HostPort)
	return pod.ClusterUser(port) != "" && slices.ContainsFunc(f.Strings(pod.FieldPortRanges), func(text string) bool {
		var first, last int
		_, err := fmt.Sscanf(text, "%d-%d", &first, &last)
		return err == nil && first <= port && port <= last
	})
}

func describePort(b docker.Binding, target string) string {
	port := "port " + cmp.Or(b.HostPort, "for "+target)
	if b.HostIP == "" {
		return port
	}
	return port + " of " + b.HostIP
}

// lostProxies returns the proxies and tunnels that may be the only way to a service: those of other projects, and
// the project's own that are left out.
func (p *Plan) lostProxies(service string, others []docker.Container) (lost []string) {
	workload := p.project.Services[service].Workload
	f := p.fields(workload)
	own := p.containers[service][0]
	if pod.HasHostPorts(f) || f.Has("spec.completions") || isTunnel(own) || slices.ContainsFunc(p.edits, leadsTo(workload.Name)) {
		return nil
	}

	foreign := filter(others, func(c docker.Container) bool { return c.State.Running && (hasWebPort(c) || isTunnel(c)) })
	dropped := filter(p.dropped, func(c docker.Container) bool {
		return (isProxy(c) || isTunnel(c)) && p.project.MayBeBehind(service, c.Service())
	})
	for _, c := range slices.Concat(foreign, dropped) {
		if len(commonNetworks(c, own)) > 0 {
			lost = append(lost, "Docker's container "+c.Name)
		}
	}
	return lost
}

// strandedTunnels describes the tunnels that go on running, and may lead to a proxy that is left out.
func (p *Plan) strandedTunnels(others []docker.Container) (losses []string) {
	check := func(tunnel docker.Container, extraHosts []string) {
		for _, proxy := range filter(p.dropped, isProxy) {
			names := slices.Compact([]string{proxy.Service(), proxy.Name})
			redirected := slices.ContainsFunc(names, func(name string) bool { return slices.Contains(extraHosts, name) })
			if !tunnel.State.Running || !isTunnel(tunnel) || redirected || len(commonNetworks(tunnel, proxy)) == 0 {
				continue
			}

			losses = append(losses, fmt.Sprintf(`the tunnel %s will no longer reach %s; to lead it to the sites instead, `+
				`give it extra_hosts: ["%s:host-gateway"]`, tunnel.Name, proxy.Service(), strings.Join(names, `:host-gateway", "`)))
		}
	}

	for _, name := range slices.Sorted(maps.Keys(p.containers)) {
		check(p.containers[name][0], p.fields(p.project.Services[name].Workload).Keys("spec.extraHosts"))
	}
	for _, c := range others {
		check(c, c.ExtraHosts())
	}
	return losses
}

// proxyImages lists the usual reverse proxies. Behind a tunnel, they publish no port.
var proxyImages = []string{"caddy", "caddy-docker-proxy", "haproxy", "nginx", "nginx-proxy", "nginx-proxy-manager", "swag", "traefik"}

func isProxy(c docker.Container) bool {
	return hasWebPort(c) || slices.Contains(proxyImages, imageName(c))
}

func hasWebPort(c docker.Container) bool { return c.Publishes("80") || c.Publishes("443") }

func filter(all []docker.Container, keep func(docker.Container) bool) []docker.Container {
	return slices.DeleteFunc(slices.Clone(all), func(c docker.Container) bool { return !keep(c) })
}

// leadsTo returns a test for the sites with a route to a service.
func leadsTo(service string) func(*apiv1.Edit) bool {
	return func(e *apiv1.Edit) bool {
		return isSite(e) && slices.ContainsFunc(site.Routes(api.Fields(e.GetFields())), func(r site.Route) bool { return r.Weights[service] > 0 })
	}
}

// commonNetworks returns the networks in which two containers find each other by name.
func commonNetworks(a, b docker.Container) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a.NetworkSettings.Networks)), func(name string) bool {
		_, both := b.NetworkSettings.Networks[name]
		return !both || name == "bridge" || name == "host" || name == "none"
	})
}
