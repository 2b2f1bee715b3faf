package sim

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/loss"
	"starling.dev/starling/sim/random"
)

// stock holds the machines that have each image, and the values of each secret. The first machine that needs one is the one that
// was given it. The others fetch it from a running holder, or from its registry.
type stock map[supply][]*machine

const registryHost = "example.com/"

func (st stock) obtain(m *machine, s supply) error {
	runs := func(other *machine) bool { return other.core != nil }
	sources := st[s]
	switch {
	case s.kind == supplyShare:
		sources = slices.DeleteFunc(slices.Clone(m.w.machines), func(server *machine) bool { return server.name != s.name })
	case len(sources) == 0, s.name == "localhost/hello:1", strings.HasPrefix(s.name, registryHost):
		sources = []*machine{m}
	}
	if !slices.ContainsFunc(sources, runs) {
		return fmt.Errorf("no running machine has the %s %s", s.kind, s.name)
	}

	if !slices.Contains(st[s], m) {
		st[s] = append(st[s], m)
	}
	return nil
}

// scarceNeeds returns a random image for workload i, further mounts, and the spec of a secret that it needs, if any.
func (s scenario) scarceNeeds(r random.Source, i int) (image, mounts, secret string) {
	image = fmt.Sprintf("%sw%d:1", random.Pick(r, []string{"localhost/", registryHost}), i)
	if r.Chance(0.4) {
		image = "localhost/hello:1"
	}
	if r.Chance(0.3) {
		mounts = fmt.Sprintf("key: {secret: s%d, path: /key},", i)
		secret = fmt.Sprintf("{kind: Secret, name: s%d, spec: {values: {key: word}}}", i)
	}
	if r.Chance(0.2) {
		mounts += fmt.Sprintf(`nas: {share: "nfs://%s/srv", path: /nas},`, random.Pick(r, s.machines).name)
	}
	return image, mounts, secret
}

// facts returns the inputs of a plan, from the real state of the machines.
func (s scenario) facts(st stock) loss.Facts {
	f := loss.Facts{Copies: s.copyTimes(), Images: map[string][]string{}, Secrets: map[api.Key][]string{}}
	for has, holders := range st {
		var names []string
		for _, m := range holders {
			names = append(names, m.name)
		}
		switch {
		case has.kind == supplyImage && has.name != "localhost/hello:1": // all machines have that
			f.Images[has.name], f.Images[s.digestOf(has.name)] = names, names
		case has.kind == supplyValues:
			f.Secrets[api.Key{Kind: "Secret", Namespace: "default", Name: strings.TrimPrefix(has.name, "secret/")}] = names
		}
	}

	for _, c := range s.links() {
		if c.up && c.carrier != nil {
			f.Carried = append(f.Carried, loss.Link{From: c.a.name, To: c.b.name, Carrier: c.carrier.name})
		}
	}
	return f
}

// links returns the connections between the running machines, if they are in several places.
func (s scenario) links() (list []*connection) {
	if !s.places.enabled {
		return nil
	}
	for i, a := range s.running() {
		for _, b := range s.running()[:i] {
			list = append(list, s.net.connections.between(a, b))
		}
	}
	return list
}

// usesOf returns the subjects of the address and the share that a pod on a machine needs from some machines.
func usesOf(m *machine, pod api.Fields, hasHostPorts bool, machines []string) (subjects []string) {
	if hasHostPorts && slices.Contains(machines, m.name) {
		subjects = append(subjects, fmt.Sprint("address 192.0.2.", m.index+1))
	}
	url := pod.String("spec.containers.app.mounts.nas.share")
	if slices.ContainsFunc(machines, func(server string) bool { return url == "nfs://"+server+"/srv" }) {
		subjects = append(subjects, "share "+url)
	}
	return subjects
}

// served returns the subjects of the addresses and shares of some machines that running pods use.
func (s scenario) served(machines []string) (subjects []string) {
	for _, m := range s.machines {
		for id, in := range m.host.pods {
			o, _ := m.core.See(api.Key{Kind: "Pod", Namespace: "default", Name: in.name})
			subjects = append(subjects, usesOf(m, o.Object.Fields, len(m.host.nets[id].HostPorts) > 0, machines)...)
		}
	}
	return subjects
}

// namedBySpecs is like served, for all pods that have a machine.
func (s scenario) namedBySpecs(machines []string) (subjects []string) {
	for _, m := range s.machines {
		for _, o := range m.core.Objects("Pod") {
			if o.Status().String("status.machine") == m.name {
				subjects = append(subjects, usesOf(m, o.Fields, o.Fields.Has("spec.containers.app.hostPorts.http"), machines)...)
			}
		}
	}
	return subjects
}

// cutLinks returns the subjects of the links that don't work.
func (s scenario) cutLinks() (subjects []string) {
	for _, c := range s.links() {
		if !s.net.connections.works(c) {
			subjects = append(subjects, fmt.Sprintf("the link between %s and %s", c.a.name, c.b.name))
		}
	}
	return subjects
}

// onlyOn returns the subjects of the images of registries that no other machine has.
func (st stock) onlyOn(machines []string) (subjects []string) {
	for s, holders := range st {
		remains := func(m *machine) bool { return !slices.Contains(machines, m.name) }
		if strings.HasPrefix(s.name, registryHost) && !slices.ContainsFunc(holders, remains) {
			subjects = append(subjects, "image "+s.name)
		}
	}
	return subjects
}
