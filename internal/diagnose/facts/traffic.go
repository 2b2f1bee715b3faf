package facts

import (
	"cmp"
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/internal/machine/standby"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
	"starling.dev/starling/peer"
)

// Proxy is the server of this machine's sites.
type Proxy interface {
	Sites() []site.Site
	Health() (services string, sites site.Report)
}

// Traffic looks at the requests to this machine's sites, and at the lookups of its pods.
type Traffic struct {
	Proxy      Proxy
	Names      *standby.Primary
	ResolvConf string // the file that replaces the machine's resolv.conf
	Directory  *service.Directory
	Containers *Containers
	Self       func() string // this machine's name

	// Checks run one at a time, so these need no lock.
	ports   tlsPorts
	quality checks.Quality
}

func (t *Traffic) checkSites(context.Context) ([]*apiv1.Finding, error) {
	_, report := t.Proxy.Health()
	return checks.Sites(t.Proxy.Sites(), report, time.Now()), nil
}

func (t *Traffic) checkQuality(context.Context) ([]*apiv1.Finding, error) {
	_, report := t.Proxy.Health()
	denials := checks.Denials(report, t.Self())
	return slices.Concat(t.quality.Check(report, time.Now()), denials, checks.FrequentFailures(report)), nil
}

// checkTraffic reports the failures that the site proxy and the DNS server have seen.
func (t *Traffic) checkTraffic(ctx context.Context) ([]*apiv1.Finding, error) {
	now := time.Now()
	_, report := t.Proxy.Health()
	t.quality.Note(report, now)
	speaksTLS := t.ports.round(ctx)
	found := checks.Requests(t.Proxy.Sites(), report, t.Directory, t.Self(), speaksTLS)
	found = append(found, checks.Rejections(report, t.Directory, speaksTLS)...)
	found = append(found, checks.Disagreements(report, t.Directory)...)
	found = append(found, checks.Refusals(report)...)
	found = append(found, checks.RouteLimits(report)...)
	found = append(found, checks.UnknownHosts(t.Proxy.Sites(), report)...)
	found = append(found, checks.Lookups(t.Names.Server.MissingNames(now))...)
	found = append(found, checks.IPv4Lookups(t.Names.Server.IPv6Names(now))...)

	suffering := t.Names.Server.Unanswered(now)
	if outage, ok := t.Names.Upstream.Outage(now); ok {
		found = append(found, checks.Resolvers(outage, t.ResolvConf, suffering)...)
	}
	return found, nil
}

// errorPages quotes the pages with which pods answer the visitors of a failing site.
func (t *Traffic) errorPages(ctx context.Context) ([]*apiv1.Finding, error) {
	pages := checks.ErrorPages{Directory: t.Directory, Mask: func(p service.Pod, text string) (string, bool) {
		confidential := true
		err := t.Containers.Core.Query(ctx, func(c *peer.Core) {
			if o, ok := c.ByID(p.ID); ok {
				confidential = pod.Confidential(o.Fields, o.Results["container"].Outputs)
			}
		})
		if err != nil || !confidential {
			return text, err == nil
		}

		m, ok := t.Containers.Masks.Of(ctx, p.Key, p.ID)
		if !ok {
			return "", false
		}
		return m.Tail(text, false), true
	}}

	_, report := t.Proxy.Health()
	return pages.Check(ctx, t.Proxy.Sites(), report), nil
}

// contacts reports the servers that the pods have looked up.
func (t *Traffic) contacts(ctx context.Context) ([]*apiv1.Finding, error) {
	started := map[api.Key]time.Time{}
	err := t.Containers.eachStarted(ctx, func(o *lifecycle.Object) {
		status, oldest := o.Results["container"].Outputs, time.Time{}
		for _, name := range status.Keys("status.containers") {
			if at := status.Time(api.Child("status.containers", name) + ".started"); oldest.IsZero() || at.Before(oldest) {
				oldest = at
			}
		}
		started[o.Key] = oldest
	})
	if err != nil {
		return nil, err
	}
	return checks.Contacts(t.Names.Server.Contacts(), started, time.Now()), nil
}

// Health implements server.Network.
func (t *Traffic) Health() *apiv1.HealthResponse {
	services, sites := t.Proxy.Health()
	names := ""
	select {
	case <-t.Names.Server.Ready():
	default:
		names = "the server does not listen"
	}
	return &apiv1.HealthResponse{
		Checks: map[string]*apiv1.Check{
			"services": {Fault: services}, "sites": {Fault: cmp.Or(sites.Failed, sites.NoHTTPS)}, "DNS": {Fault: names},
		},
		Requests: sites.Requests, Errors: sites.Errors,
	}
}
