package takeover

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/takeover/docker"
	"starling.dev/starling/kinds/volume"
)

// checkOthers looks for containers outside of the project that share its data, or have the ports of its sites.
func (p *Plan) checkOthers(others []docker.Container) {
	hasSites := slices.ContainsFunc(p.edits, isSite)
	for _, c := range others {
		if hasSites && c.State.Running && (c.Publishes("80") || c.Publishes("443")) {
			p.refuse("the project's sites need the ports 80 and 443, and %s has them; stop it with `docker stop %[1]s`", c.Name)
		}
		for _, m := range c.Mounts {
			p.checkSharing(c.Name, m.Source, m.RW && c.State.Running)
		}
	}
}

// checkInPlace looks for absolute mounts of the project that lead to data which is copied.
func (p *Plan) checkInPlace() {
	for _, path := range slices.Sorted(maps.Keys(p.inPlace)) {
		p.checkSharing("the mount "+path, path, p.inPlace[path])
	}
}

// checkSharing reports a user of a path that would stay with the outdated original of a copy. One that has a directory further up
// may be there for other files, and is not refused.
func (p *Plan) checkSharing(user, path string, writes bool) {
	path = resolved(path)
	for _, data := range p.sortedCopies() {
		switch {
		case contains(data.source, path) && writes:
			p.refuse("%s also writes to %s; to go on sharing that, mount it by its absolute path everywhere", user, data.shown)
		case contains(data.source, path) || contains(path, data.source):
			p.warn("%s also has %s, and the project gets a separate copy; to go on sharing it, mount it by an absolute path everywhere",
				user, data.shown)
		}
	}
}

// checkNetworks names the containers outside of the project that share a network with it. A shakedown may not notice their loss.
func (p *Plan) checkNetworks(others []docker.Container) {
	for _, replicas := range p.containers {
		for _, c := range others {
			for _, name := range commonNetworks(c, replicas[0]) {
				if c.State.Running {
					p.warn("%s stays in Docker's network %s; it and the project will reach each other only at published ports", c.Name, name)
				}
			}
		}
	}
}

// checkFiles names the Compose files that Docker has got, and this command has not.
func (p *Plan) checkFiles(given []string) {
	for _, replicas := range p.containers {
		for _, file := range replicas[0].Files() {
			if !slices.ContainsFunc(given, func(g string) bool { return filepath.Base(g) == filepath.Base(file) }) {
				p.warn("Docker's containers were also made from %s; its settings are lost unless you add it with -f", file)
			}
		}
	}
}

// checkCluster fails unless the cluster can take the project.
func (t *Takeover) checkCluster(ctx context.Context, p *Plan) error {
	// A shakedown closes the ports of the whole namespace, and a site would lead to it.
	for _, kind := range append([]string{"Site", "Service"}, command.WorkloadKinds...) {
		got, err := t.Peer.Get(ctx, &apiv1.GetRequest{Kind: kind, Namespace: p.project.Namespace})
		if err != nil {
			return err
		}
		for _, o := range got.GetObjects() {
			return fmt.Errorf("%s exists, and the project needs a namespace without workloads, services or sites; delete it first",
				client.KeyOf(o.GetKey()))
		}
	}

	for _, c := range p.sortedCopies() {
		o, err := get(ctx, t.Peer, c.Key)
		if err != nil {
			return err
		}
		home := volume.Read(c.Key, o.GetId(), o.GetFields(), o.GetStatus()).Home()
		if o != nil && t.journal.id == "" && home != t.machine {
			return fmt.Errorf("%s exists on %s; delete it, or run `peer volume move %[1]s %[3]s`", c.Key, home, t.machine)
		}
	}
	if err := t.checkSitePorts(p); err != nil {
		return err
	}
	return t.checkFirewall(ctx, "critical")
}

// checkFirewall returns the first fault with a severity that `peer doctor --fix` repairs. Docker's own rules are a common one, and a
// shakedown would not notice them.
func (t *Takeover) checkFirewall(ctx context.Context, severity string) error {
	got, err := t.Peer.Doctor(ctx, &apiv1.DoctorRequest{})
	for _, f := range got.GetFindings() {
		if f.GetFix() != "" && f.GetSeverity() == severity && (f.GetMachine() == "" || f.GetMachine() == t.machine) {
			return fmt.Errorf("%s: %s; run `peer doctor --fix`", f.GetWhat(), f.GetRule())
		}
	}
	return err
}
