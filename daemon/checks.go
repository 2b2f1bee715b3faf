package daemon

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/internal/sleep"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/netstack/linux"
)

// checks returns what this machine observes beside the findings of [serverNetwork.Findings].
func (n serverNetwork) checks() []observe.Check {
	tags, output := &tagCheck{containerChecks: containerChecks(n)}, &checks.Output{Now: time.Now}
	ports, quality := &tlsPorts{}, &checks.Quality{}
	return []observe.Check{
		faultCheck(n.d),
		{Name: "the ports of pods", Every: 30 * time.Second, Run: n.checkPorts},
		containerChecks(n).limits(),
		containerChecks(n).volumes("the volumes", time.Minute, &checks.Volumes{Now: time.Now}),
		containerChecks(n).directories(),
		{Name: "the shares of pods", Every: 20 * time.Second, Run: containerChecks(n).outages},
		containerChecks(n).failures(),
		containerChecks(n).programs(output),
		{Name: "the sites", Every: 10 * time.Second, Run: func(context.Context) ([]*apiv1.Finding, error) {
			_, report := n.d.follower.Health()
			return checks.Sites(n.d.follower.Sites(), report, time.Now()), nil
		}},
		{Name: "requests and lookups", Every: 10 * time.Second, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
			return n.checkTraffic(ctx, ports, quality)
		}},
		{Name: "the connections of pods", Every: 10 * time.Second, Run: n.checkConnections},
		{Name: "the addresses of pools", Every: 10 * time.Second, Run: n.checkPools},
		{Name: "the load of deployments", Every: 5 * time.Second, Run: n.d.advisor.Findings},
		{Name: "packet loss", Every: 10 * time.Second, Run: n.checkLoss},
		{Name: "the links to other machines", Every: 10 * time.Second, Run: n.d.mesh.checkLinks},
		{Name: "the paths to other machines", Every: 30 * time.Minute, Run: func(context.Context) ([]*apiv1.Finding, error) {
			list, err := n.d.network.CheckPaths(n.machinesAlive())
			return networkFindings(list), err
		}},
		{Name: "the meaning of tags", Every: time.Hour, Run: tags.lookUp},
		{Name: "the images of pods", Every: 10 * time.Second, Run: tags.compare},
		n.d.sleeper.Check(),
		{Name: "the shipping of logs", Every: 10 * time.Second, Run: n.d.shipper.Findings},
		historyCheck(n.d),
		metricsCheck(n.d),
		// These come last, so that a long report loses its evidence first.
		{Name: "the quality of sites", Every: time.Hour, Run: func(context.Context) ([]*apiv1.Finding, error) {
			_, report := n.d.follower.Health()
			denials := checks.Denials(report, n.d.home.selfKey().Name)
			return slices.Concat(quality.Check(report, time.Now()), denials, checks.FrequentFailures(report)), nil
		}},
		{Name: "the error pages of sites", Every: time.Hour, Run: containerChecks(n).errorPages},
		loadCheck(n.d),
		{Name: "the requests of pods", Every: time.Hour, Run: n.checkEstablished},
		{Name: "the servers of pods", Every: 30 * time.Second, Run: containerChecks(n).contacts},
		containerChecks(n).details(output),
		containerChecks(n).volumes("the contents of volumes", time.Hour, checks.VolumeSizes(time.Now)),
	}
}

// timeToListen is how long a program may take to open its ports, in a pod that has no probe to tell.
const timeToListen = 5 * time.Second

func (n serverNetwork) checkPorts(ctx context.Context) ([]*apiv1.Finding, error) {
	return checks.Pods{
		Directory: n.d.follower.Directory(), Self: n.d.home.selfKey().Name,
		Listening: func(id string, withUDP bool) ([]linux.Listener, error) {
			if n.d.sleeper.State(id).Phase != sleep.Awake {
				return nil, errAsleep
			}
			fd, err := linux.OpenNamespace(n.d.network.NamespacePath(id))
			if err != nil {
				return nil, err
			}
			defer unix.Close(fd)
			if withUDP {
				return linux.Listening(fd)
			}
			return linux.ListeningTCP(fd)
		},
		Settled: func(id string) bool {
			_, fields, ok := n.d.placed.podByID(ctx, id)
			return ok && !slices.ContainsFunc(fields.Keys("status.containers"), func(name string) bool {
				return time.Since(fields.Time(api.Child("status.containers", name)+".started")) < timeToListen
			})
		},
	}.Ports(), nil
}
