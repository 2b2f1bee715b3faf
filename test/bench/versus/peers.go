package versus

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"starling.dev/starling/test/bench/report"
)

// The names of the contenders.
const (
	starlingName   = "Starling"
	beforeName     = "before" // another build
	allOnName      = "all-on" // a [watched] machine
	kubernetesName = "Kubernetes"
	swarmName      = "Swarm"
	nomadName      = "Nomad"
)

// Rivals lists all names that [Options.Beside] may have.
const Rivals = "kubernetes,swarm,nomad,all-on"

// contender is a system with its measurements.
type contender struct {
	name    string
	system  system
	needs   []string // programs
	samples samples
}

// Peers compares one machine of Starling with the chosen rivals, if these are installed.
func Peers(ctx context.Context, o Options) ([]report.Row, error) {
	w, err := newWorkshop(ctx)
	if err != nil {
		return nil, err
	}
	defer w.remove()

	all, err := contenders(w, o)
	if err != nil {
		return nil, err
	}
	archive, err := w.build(ctx, "./test/bench/versus/app", appImage)
	if err != nil {
		return nil, err
	}

	for round := range o.Rounds {
		for _, c := range all {
			err := experiment{system: c.system, samples: c.samples, rest: o.Rest, strangers: processes()}.run(ctx, archive)
			if s, ok := c.system.(starling); ok && err == nil {
				err = s.spread(ctx, w, archive, c.samples)
			}
			progress("round %d of %d, %s: %v", round+1, o.Rounds, c.name, c.samples)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", c.name, err)
			}
		}
	}
	return append(rowsOf(all), allOnRows(all)...), nil
}

// contenders returns Starling first.
func contenders(w workshop, o Options) ([]contender, error) {
	all := []contender{{starlingName, starling{w.peer, 1}, nil, samples{}}}
	if o.Before != "" {
		all = append(all, contender{beforeName, starling{o.Before, 1}, nil, samples{}})
	}

	box := sandbox{dir: filepath.Join(w.dir, "rival")}
	known := []contender{
		{kubernetesName, &kubernetes{box, w}, []string{"kube-apiserver", "kubelet", "kubectl", "etcd"}, samples{}},
		{swarmName, &swarm{docker: docker{box}}, []string{"dockerd", "docker"}, samples{}},
		{nomadName, &nomad{docker: docker{box}}, []string{"dockerd", "docker", "nomad"}, samples{}},
		{allOnName, &watched{starling: starling{w.peer, 1}}, nil, samples{}},
	}

	for name := range strings.FieldsSeq(strings.ReplaceAll(o.Beside, ",", " ")) {
		at := slices.IndexFunc(known, func(c contender) bool { return strings.EqualFold(c.name, name) })
		if at < 0 {
			return nil, fmt.Errorf("there is no rival %q; choose of: %s", name, Rivals)
		}

		c := known[at]
		if missing := slices.IndexFunc(c.needs, func(program string) bool { return !installed(program) }); missing >= 0 {
			progress("%s is left out: %s is not installed", c.name, c.needs[missing])
			continue
		}
		all = append(all, c)
	}
	return all, nil
}
