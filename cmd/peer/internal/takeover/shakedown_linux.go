package takeover

import (
	"context"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/takeover/docker"
	"starling.dev/starling/deploy"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
)

// try runs the project while no visitor can reach it, and fails unless it becomes ready.
func (t *Takeover) try(ctx context.Context, p *Plan, check deploy.PodCheck) error {
	edits := p.shakedownEdits()
	if err := t.demandNew(ctx, edits); err != nil {
		return err
	}

	t.Say("starting with closed ports")
	done, err := t.journal.write(ctx, config.StageShakedown, t.message(), edits...)
	if err != nil {
		return err
	}
	done.Warnings = nil // the plan had them
	t.Applied(done)

	tried := slices.DeleteFunc(p.workloads(), func(k *apiv1.Key) bool { return p.tunnels[client.KeyOf(k)] })
	if err := t.Await(ctx, tried, check); ctx.Err() != nil {
		return ctx.Err()
	} else if err != nil {
		return fmt.Errorf("%w\nIf it needs the machine's network, or the project's own ports or sites, to become ready, add --no-fallback",
			client.AsError(err))
	}

	// These are created again, so that no rollback returns them to a closed network.
	var enclosed []api.Key
	for _, k := range tried {
		if key := client.KeyOf(k); sharesNetwork(p.fields(key)) {
			enclosed = append(enclosed, key)
		}
	}
	if len(enclosed) == 0 {
		return nil
	}
	return t.remove(ctx, "move to the machine's network", enclosed)
}

func isSite(e *apiv1.Edit) bool { return api.Key{Kind: e.GetKey().GetKind()} == site.All() }

func sharesNetwork(f api.Fields) bool { return slices.Contains(f.Strings("spec.host"), "network") }

// tunnelImages lists programs that bring visitors in over an outgoing connection, which no closed port stops.
var tunnelImages = []string{"cloudflared", "frpc", "netbird", "newt", "ngrok", "rathole", "tailscale", "zerotier"}

func isTunnel(c docker.Container) bool { return slices.Contains(tunnelImages, imageName(c)) }

// imageName returns the last part of the name of a container's image, without its tag.
func imageName(c docker.Container) string {
	name, _, _ := strings.Cut(path.Base(c.Config.Image), ":")
	return strings.TrimSuffix(name, "@sha256")
}

// holdTunnel keeps a service out of the shakedown, unless another one needs it.
func (p *Plan) holdTunnel(name string) {
	tunnel := p.project.Services[name].Workload
	for other, s := range p.project.Services {
		if other != name && (s.Workload == tunnel || slices.Contains(s.DependsOn, name)) {
			p.refuse("the project can't start without the tunnel %s, which lets visitors in at once; add --no-fallback", name)
			return
		}
	}
	p.tunnels[tunnel] = true
	p.row("network", p.containers[name][0].Name, "is a tunnel, and starts when the ports open")
}

// shakedownEdits returns the edits that give visitors no way in, while the record closes the host ports. They leave out the sites, the
// tunnels, the updates, and the objects of other files except secrets. A pod in the machine's network gets one of its own.
func (p *Plan) shakedownEdits() (edits []*apiv1.Edit) {
	for _, e := range p.edits {
		key, f := client.KeyOf(e.GetKey()), api.Fields(e.GetFields()).Clone()
		if isSite(e) || p.tunnels[key] || (p.project.Objects[key] == nil && !secret.Is(key)) {
			continue
		}

		maps.DeleteFunc(f, func(path, _ string) bool { return api.Below(path, update.Settings) })
		if sharesNetwork(f) {
			f["spec.host"] = api.List(slices.DeleteFunc(f.Strings("spec.host"), func(shared string) bool { return shared == "network" })...)
			f[pod.FieldAlias] = "true"
			delete(f, pod.FieldMachineNames)
		}
		edits = append(edits, &apiv1.Edit{Kind: e.GetKind(), Key: e.GetKey(), Fields: f})
	}
	return edits
}

// workloads returns those of the services.
func (p *Plan) workloads() (keys []*apiv1.Key) {
	all := map[api.Key]bool{}
	for _, s := range p.project.Services {
		all[s.Workload] = true
	}
	for _, key := range slices.SortedFunc(maps.Keys(all), api.Key.Compare) {
		keys = append(keys, client.KeyTo(key))
	}
	return keys
}

// podCheck returns a check that pods answer at the ports at which Docker's containers do now. Without it, a service that has no
// health check would be ready before it has read its data. An Allow may keep this machine from the pods of others.
func (p *Plan) podCheck(ctx context.Context, machine string) deploy.PodCheck {
	ports, probed := map[string][]string{}, map[string]bool{} // by workload
	for name, containers := range p.containers {
		workload := p.project.Services[name].Workload.String()
		ports[workload] = append(ports[workload], openPorts(ctx, containers[0])...)
		probed[workload] = probed[workload] || containers[0].State.Health.Status != ""
	}

	return func(o *apiv1.Object) (proven bool, lacking error) {
		workload, status := api.Fields(o.GetFields()).String("spec.parent.object"), api.Fields(o.GetStatus())
		if o.GetPhase() == "completed" {
			return true, nil
		}
		expected := ports[workload]
		if status.String("status.machine") != machine {
			expected = nil
		}

		for _, port := range expected {
			if !answers(ctx, status.String("status.address"), port) {
				return false, fmt.Errorf("%s does not answer at port %s yet, as it did in Docker", client.KeyOf(o.GetKey()), port)
			}
		}
		if probed[workload] || len(expected) > 0 {
			return true, nil
		}
		return false, checkRestarts(o, time.Now())
	}
}

// afterCrash is how long a container must run after a crash, if nothing else shows that it works.
const afterCrash = 30 * time.Second

func checkRestarts(o *apiv1.Object, now time.Time) error {
	status := api.Fields(o.GetStatus())
	for _, name := range status.Keys("status.containers") {
		container := status.Sub(api.Child("status.containers", name))
		recycled := container.Has("id") && status[api.Child(pod.FieldRecycled, name)] == container["id"] // its last run ended well
		if container.Int("restarts") > 0 && !recycled && now.Sub(container.Time("started")) < afterCrash {
			return fmt.Errorf("%s has crashed, and has not run for %s since", client.KeyOf(o.GetKey()), afterCrash)
		}
	}
	return nil
}

// openPorts returns the exposed TCP ports at which a container answers, if it is on a bridge of this computer.
func openPorts(ctx context.Context, c docker.Container) (ports []string) {
	for _, network := range c.NetworkSettings.Networks {
		if network.IPAddress == "" || !isLocal(network.Gateway) {
			continue
		}
		for exposed := range c.Config.ExposedPorts {
			if port, isTCP := strings.CutSuffix(exposed, "/tcp"); isTCP && answers(ctx, network.IPAddress, port) {
				ports = append(ports, port)
			}
		}
		break
	}
	return ports
}

func answers(ctx context.Context, address, port string) bool {
	dialer := net.Dialer{Timeout: time.Second}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(address, port))
	if err == nil {
		conn.Close()
	}
	return err == nil
}
