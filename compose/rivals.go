package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/hostname"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/site"
)

// Labels never take a host from a Site that a person has written, nor from another project. Their site is left out, or the
// apply fails; see yieldTo. The same holds for x-site.

// servedHost is a host that a setting of a service gives a site.
type servedHost struct {
	service, host, setting string
	// lost is like [proxy.Front.Lost].
	lost string
	// hasLogin means that the site's DNS challenge needs a secret. lacking names a value of it that the files lack, or is "".
	hasLogin bool
	lacking  string
}

func (s servedHost) place() string { return "services." + s.service + "." + s.setting }

// omit reports a part of the setting that has no effect.
func (s servedHost) omit(p *conversion, format string, args ...any) {
	place{p, "services." + s.service}.omit(s.setting, format, args...)
}

// yieldSites leaves out the sites that have a rival, unless an earlier apply has given them their host. applied has the lines of the
// project's inventory. It returns them without those of written sites that stand in for labels, so that none is pruned.
func (p *Project) yieldSites(ctx context.Context, c Cluster, applied []string) ([]string, error) {
	if len(p.served) == 0 {
		return applied, nil
	}
	deployed, err := p.visible(ctx, c, "Site")
	if err != nil {
		return nil, err
	}
	written, err := p.viewAsSource(ctx, c, deployed)
	if err != nil {
		return nil, err
	}
	written = p.withBeside(written)

	for _, s := range p.served {
		key := siteKey(p.Namespace, s.host)
		if p.Objects[key] == nil { // it has yielded for another service
			continue
		}

		// A live site has its host, and only a Site that comes with the files, or from the source of a fork, can take that.
		sites := maps.Clone(deployed)
		if err := p.supersedeRenamed(s, sites, applied); err != nil {
			return nil, err
		}
		isLive := sites[key] != nil && slices.Contains(applied, lineOf(key)) && !isHandWritten(sites[key]) && !p.isBeside(key)
		if isLive {
			if err := p.refuseTakenName(s, sites[key]); err != nil {
				return nil, err
			}
			clear(sites)
		}
		for other, f := range written {
			if !isLive || namesHost(f, s.host) {
				sites[other] = f
			}
		}

		rival, err := p.rivalOf(ctx, c, s, sites)
		if err != nil {
			return nil, err
		}
		if rival.Name == "" {
			continue
		}

		why, err := p.yieldTo(s, rival, sites[rival])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.place(), err)
		}
		if written[rival] != nil && !p.isBeside(rival) && (deployed[rival] == nil || (isLive && rival == key)) {
			why = fmt.Sprintf("the fork's source guards %s with its Site %s, which the fork lacks; add that to the files", s.host, rival.Name)
		}
		if !p.isBeside(key) { // such a spec is meant to replace the labels, and needs no remark
			p.Omitted = append(p.Omitted, fmt.Sprintf("%s: %s, and apply again", s.place(), why))
		}
		delete(p.Objects, key)
		if !isLive { // a live one keeps its line, and so is deleted
			applied = slices.DeleteFunc(applied, func(line string) bool { return line == lineOf(key) })
		}
	}
	return applied, cmp.Or(p.refuseLostSettings(), p.settleLogins(ctx, c))
}

// refuseTakenName fails if the deployed site with the name for a host serves another one, as a-b.test does beside a.b.test, for a service
// that this apply leaves as it is.
func (p *Project) refuseTakenName(s servedHost, deployed api.Fields) error {
	if namesHost(deployed, s.host) {
		return nil
	}
	for _, name := range servicesOf(deployed) {
		if p.Objects[api.Key{Kind: "Service", Namespace: p.Namespace, Name: name}] == nil {
			return fmt.Errorf("%s: the site for %s would replace %s, which serves %s for %s; choose another host, or delete that site",
				s.place(), s.host, siteKey(p.Namespace, s.host), strings.Join(deployed.Strings("spec.hosts"), ", "), name)
		}
	}
	return nil
}

// supersedeRenamed removes from sites the one that 0.4.0 has stored for an international host, which it named after the Unicode spelling.
// It fails if that site has its own maintenance, since the new one would be open.
func (p *Project) supersedeRenamed(s servedHost, sites map[api.Key]api.Fields, applied []string) error {
	former := siteKey(p.Namespace, s.host)
	former.Name = nameOf(strings.Replace(hostname.Unicode(hostname.Canonical(s.host)), "*", "any", 1))
	f := sites[former]
	isOwn := slices.Contains(applied, lineOf(former)) && !isHandWritten(f) && !p.isBeside(former)
	if !isOwn || p.Objects[former] != nil || !namesHost(f, s.host) {
		return nil
	}
	if site.OwnMaintenance(f) != nil {
		return fmt.Errorf("%s: %s gets a new name, which would end its maintenance; deploy after `peer maintenance %[2]s off`",
			s.place(), former)
	}

	p.superseded[former] = siteKey(p.Namespace, s.host)
	delete(sites, former)
	return nil
}

// rivalOf returns a site that has the name of the host's site, or names the host, or is written and gets its requests. It returns the
// zero key if there is none.
func (p *Project) rivalOf(ctx context.Context, c Cluster, s servedHost, sites map[api.Key]api.Fields) (api.Key, error) {
	if key := siteKey(p.Namespace, s.host); sites[key] != nil {
		return key, nil
	}

	for _, key := range slices.SortedFunc(maps.Keys(sites), api.Key.Compare) {
		f := sites[key]
		if namesHost(f, s.host) && !site.IsInternal(f) {
			return key, nil
		}
		if site.IsInternal(f) || key.Namespace != p.Namespace || !p.isCaughtBy(s, f) {
			continue
		}

		converted, err := isConverted(ctx, c, key, f)
		if err != nil || !converted || p.isBeside(key) {
			return key, err
		}
	}
	return api.Key{}, nil
}

// namesHost reports whether a site has a host, in any spelling.
func namesHost(f api.Fields, host string) bool {
	return slices.Contains(f.Strings("spec.hosts"), hostname.Canonical(host))
}

// isCaughtBy reports whether a site of the project gets the host's requests without naming it, and leads to each service that the labels
// lead to. An open site doesn't count beside labels with a guard.
func (p *Project) isCaughtBy(s servedHost, f api.Fields) bool {
	_, domain, _ := strings.Cut(hostname.Canonical(s.host), ".")
	hosts, own := f.Strings("spec.hosts"), p.Objects[siteKey(p.Namespace, s.host)]
	if (len(hosts) > 0 && !slices.Contains(hosts, "*."+domain)) || (hasAnyGuard(own) && !hasAnyGuard(f)) {
		return false
	}

	isLacking := func(name string) bool { return !slices.Contains(servicesOf(f), name) }
	return len(servicesOf(own)) > 0 && !slices.ContainsFunc(servicesOf(own), isLacking)
}

// yieldTo returns why the labels leave a host to a rival with some fields, and what to do. It fails if the rival can't stand in for them.
func (p *Project) yieldTo(s servedHost, rival api.Key, f api.Fields) (why string, err error) {
	own := p.Objects[siteKey(p.Namespace, s.host)]
	unguarded := unguardedPath(p.Namespace, own, f)
	if rival.Namespace != p.Namespace {
		why = fmt.Sprintf("%s serves %s, and a host belongs to one project; put both services into one, or give each its own host",
			rival, s.host)
		takesGuards := isHandWritten(f) && hasAnyGuard(own) && unguarded == ""
		if !takesGuards {
			return "", errors.New(why)
		}
		return why, nil
	}

	if unguarded != "" {
		return "", fmt.Errorf("the file guards %s%s, which %s serves without that guard; give that Site the guard, or remove one of the two",
			s.host, unguarded, rival)
	}
	return fmt.Sprintf("%s exists already; to serve %s by the Compose file, delete it", rival, s.host), nil
}

// isConverted reports whether a deployed site comes from the labels of its project.
func isConverted(ctx context.Context, c Cluster, key api.Key, f api.Fields) (bool, error) {
	if isHandWritten(f) {
		return false, nil
	}
	o, err := get(ctx, c, config.Key(key.Namespace, inventory))
	return slices.Contains(strings.Fields(api.Fields(o.GetFields()).String(inventoryField)), lineOf(key)), err
}

// isBeside reports whether a spec beside the files has a key.
func (p *Project) isBeside(key api.Key) bool {
	return slices.ContainsFunc(p.beside, func(spec api.Spec) bool { return spec.Key == key })
}

// withBeside returns some sites together with those that are applied beside the files.
func (p *Project) withBeside(sites map[api.Key]api.Fields) map[api.Key]api.Fields {
	sites = maps.Clone(sites)
	for _, spec := range p.beside {
		if len(site.Routes(spec.Fields)) > 0 {
			sites[spec.Key] = spec.Fields
		}
	}
	return sites
}

// isHandWritten reports whether labels can't have made a site.
func isHandWritten(f api.Fields) bool {
	services := servicesOf(f)
	return hasOwnGuard(f) || (len(services) > 0 && !hasConvertedRoute(f, services))
}

// servicesOf returns the names that the routes of a site lead to.
func servicesOf(f api.Fields) (names []string) {
	for _, r := range site.Routes(f) {
		names = slices.AppendSeq(names, maps.Keys(r.Weights))
	}
	return names
}
