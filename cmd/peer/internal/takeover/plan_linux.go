package takeover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/takeover/docker"
	"starling.dev/starling/compose"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/service"
)

// Plan matches Docker's containers with the objects of the files.
type Plan struct {
	Warnings []string

	project *compose.Project
	edits   []*apiv1.Edit
	// created holds the objects that don't exist yet.
	created map[api.Key]bool
	// containers lists the replicas of each selected service, in order.
	containers map[string][]docker.Container
	copies     map[api.Key]*volumeCopy
	// inPlace holds the absolute mounts, and whether they are writable.
	inPlace map[string]bool
	// tunnels holds the workloads that start only when the ports open.
	tunnels map[api.Key]bool
	// dropped lists the running containers of the services that are left out.
	dropped []docker.Container
	// rows has the lines of the table, with tabs between their columns.
	rows     []string
	problems []error
}

// Plan checks that the project can be taken over. It changes nothing.
func (t *Takeover) Plan(ctx context.Context, project *compose.Project, edits []*apiv1.Edit) (*Plan, error) {
	known, err := docker.Volumes(ctx, t.own)
	if err != nil {
		return nil, err
	}

	for i, c := range t.own {
		t.own[i].Image = docker.ImageOf(ctx, c)
	}

	p := match(project, edits, t.own, known, t.Without)
	p.checkOthers(t.others)
	p.checkNetworks(t.others)
	p.checkEntrances(t.others, t.AllowUnreachable)
	p.checkFiles(t.Files)
	if !t.NoFallback {
		p.checkShakedown()
	}
	if err := errors.Join(append(p.problems, t.checkCluster(ctx, p), p.measure())...); err != nil {
		return nil, err
	}

	answer, err := t.Peer.Plan(ctx, &apiv1.ApplyRequest{Edits: withExistingReplicas(edits), Author: t.Author, NoSnapshot: true})
	for _, o := range answer.GetObjects() {
		p.created[client.KeyOf(o.GetKey())] = o.GetResult() == "created"
	}
	for _, warning := range answer.GetWarnings() {
		isAbout := func(c *volumeCopy) bool { return strings.HasPrefix(warning, c.Key.String()+" begins empty") }
		if !slices.ContainsFunc(p.sortedCopies(), isAbout) { // the peer knows nothing of the copies
			p.Warnings = append(p.Warnings, warning)
		}
	}
	p.Warnings = slices.Compact(slices.Sorted(slices.Values(p.Warnings)))
	return p, err
}

// withExistingReplicas returns edits for a plan that accepts replicas with volumes of their own. Docker runs those replicas already,
// and their volumes exist by the time of the apply.
func withExistingReplicas(edits []*apiv1.Edit) []*apiv1.Edit {
	edits = slices.Clone(edits)
	for i, e := range edits {
		f := api.Fields(e.GetFields())
		if f.Int("spec.replicas") > 1 && len(f.Keys("spec.volumes")) > 0 {
			edits[i] = proto.CloneOf(e)
			edits[i].Fields[deployment.FieldReplicates] = api.Bool(true)
		}
	}
	return edits
}

// match compares the project's containers with its files. known has their volumes.
func match(project *compose.Project, edits []*apiv1.Edit, own []docker.Container, known map[string]docker.Volume, without []string) *Plan {
	p := &Plan{
		project: project, edits: edits, inPlace: map[string]bool{}, tunnels: map[api.Key]bool{},
		created: map[api.Key]bool{}, containers: map[string][]docker.Container{}, copies: map[api.Key]*volumeCopy{},
	}
	for _, c := range slices.SortedStableFunc(slices.Values(own), func(a, b docker.Container) int { return a.Replica() - b.Replica() }) {
		switch _, selected := project.Services[c.Service()]; {
		case selected:
			p.containers[c.Service()] = append(p.containers[c.Service()], c)
		case slices.Contains(without, c.Service()) || !c.State.Running:
			p.row("container", c.Name, "stays stopped in Docker, and is left out")
			if c.State.Running {
				p.dropped = append(p.dropped, c)
			}
		default:
			p.refuse("%s runs in Docker, but the files don't select its service %s; add its -f or --profile, or stop it", c.Name, c.Service())
		}
	}

	for _, name := range slices.Sorted(maps.Keys(project.Services)) {
		p.matchService(name, known)
	}
	for _, e := range edits {
		if isSite(e) {
			p.row("site", strings.Join(api.Fields(e.GetFields()).Strings("spec.hosts"), ", "), client.KeyOf(e.GetKey()).String())
		}
	}
	p.checkInPlace()
	return p
}

// reconcile is the remedy for a difference between the files and Docker's containers.
const reconcile = "use the files and variables that Docker has got, or first run `docker compose up -d`"

func (p *Plan) matchService(name string, known map[string]docker.Volume) {
	s, containers := p.project.Services[name], p.containers[name]
	switch replicas := replicasOf(p.fields(s.Workload)); {
	case len(containers) == 0 && replicas > 0:
		p.refuse("the service %s has no container in Docker; start it there, or leave it out with --without %[1]s", name)
		return
	case len(containers) != replicas:
		p.refuse("the service %s has %d containers in Docker, and %d in the files; %s", name, len(containers), replicas, reconcile)
		return
	}

	for slot, c := range containers {
		image := p.fields(s.Workload).String(s.Container + ".image")
		p.row("container", c.Name, fmt.Sprintf("%s, with Docker's %s (%.12s)", s.Workload, image, strings.TrimPrefix(c.Image, "sha256:")))
		if c.Image != containers[0].Image {
			p.refuse("%s and %s run different images; first run `docker compose up -d`", containers[0].Name, c.Name)
		}
		if !c.State.Running && !p.fields(s.Workload).Has("spec.completions") {
			p.warn("%s is stopped in Docker, and will run here; to leave it out, add --without %s", c.Name, name)
		}

		p.matchVariables(s, c)
		p.matchMounts(s, slot, c, known)
	}
}

// matchVariables refuses the values that differ from a container's, such as a password that would be generated.
func (p *Plan) matchVariables(s compose.Service, c docker.Container) {
	for _, name := range slices.Sorted(maps.Keys(s.Environment)) {
		ours := s.Environment[name]
		switch theirs, has := c.Variable(name); {
		case ours == nil && theirs == "", ours != nil && has && theirs == *ours:
		case ours == nil:
			p.refuse("%s has a value for %s, which is not set here; put it into .env", c.Name, name)
		case has && theirs == "":
			p.refuse("%s has an empty %s, and would get a value here; to keep a variable empty, write NAME= in .env", c.Name, name)
		default:
			p.refuse("%s has another value for %s than the files give; %s", c.Name, name, reconcile)
		}
	}
}

// replicasOf returns the number of containers that Docker has for a workload.
func replicasOf(f api.Fields) int {
	for _, path := range []string{"spec.replicas", "spec.completions"} {
		if f.Has(path) {
			return int(f.Int(path))
		}
	}
	return 1
}

// checkShakedown looks for services that a shakedown affects.
func (p *Plan) checkShakedown() {
	for _, e := range p.edits {
		for _, link := range api.Fields(e.GetFields()).Strings(service.FieldLinks) {
			other, _, _ := strings.Cut(link, "/")
			p.warn("%s finds the project's names while its ports are closed, and a fallback would lose what it writes; "+
				"if it writes to the project, stop it, or add --no-fallback", other)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(p.containers)) {
		c := p.containers[name][0]
		if c.State.Running && c.State.Health.Status == "unhealthy" {
			p.refuse("%s is unhealthy in Docker, so it would not become ready; repair it, or turn its health check off", c.Name)
		}
		if isTunnel(c) {
			p.holdTunnel(name)
		} else if sharesNetwork(p.fields(p.project.Services[name].Workload)) {
			p.row("network", c.Name, "is tried in a closed network, and then restarts in the machine's")
		}
	}
}

// fields returns the fields that an object gets, or nil.
func (p *Plan) fields(key api.Key) api.Fields {
	for _, e := range p.edits {
		if client.KeyOf(e.GetKey()) == key {
			return e.GetFields()
		}
	}
	return nil
}

// levels returns the length of each service's longest chain of dependencies.
func (p *Plan) levels() map[string]int {
	levels := map[string]int{}
	for range len(p.project.Services) {
		for name, s := range p.project.Services {
			levels[name] = 0
			for _, other := range s.DependsOn {
				levels[name] = max(levels[name], levels[other]+1)
			}
		}
	}
	return levels
}

func (p *Plan) refuse(format string, args ...any) {
	p.problems = append(p.problems, fmt.Errorf(format, args...))
}

func (p *Plan) warn(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

func (p *Plan) row(kind, inDocker, here string) {
	p.rows = append(p.rows, kind+"\t"+text.Visible(inDocker)+"\t"+text.Visible(here))
}

// String returns the plan as a table.
func (p *Plan) String() string {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "PART\tIN DOCKER\tAFTERWARDS")
	for _, row := range slices.Compact(slices.Sorted(slices.Values(p.rows))) {
		fmt.Fprintln(table, row)
	}
	table.Flush()
	return b.String() + "Files that a container has written outside of its mounts stay in Docker.\n"
}
