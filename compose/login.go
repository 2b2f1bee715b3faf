package compose

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
)

// login is the service that a route asks for forward authentication.
type login struct {
	service string
	port    int
	// shared is the namespace of a service in a shared project, or "".
	shared string
}

// forwardAuth converts the address of forward authentication, and reports whether it leads to one service of the projects.
func (o *routeOptions) forwardAuth(p *conversion, address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" {
		return false
	}
	port, err := strconv.Atoi(cmp.Or(u.Port(), "80"))
	if err != nil {
		return false
	}

	var found []login
	for _, name := range servicesNamed(p.source, u.Hostname()) {
		if len(p.proxies.shared) == 0 || p.proxies.reach(p.source, name) { // else it is a namesake of the proxy's own login
			found = append(found, login{name, port, ""})
		}
	}
	for _, project := range p.proxies.shared {
		for _, name := range servicesNamed(project, u.Hostname()) {
			if p.proxies.reach(project, name) {
				found = append(found, login{name, port, Namespace(project.Name)})
			}
		}
	}
	if len(found) != 1 {
		return false
	}

	target := api.Str(found[0].address() + u.RequestURI())
	if o.fields.Has("auth.forward") && o.fields["auth.forward"] != target {
		o.check(!o.fields.Has("auth.copyHeaders"), "only the last of several forwardAuth can pass headers on")
		o.fields["auth.askFirst"] = api.List(append(o.fields.Strings("auth.askFirst"), o.fields.String("auth.forward"))...)
	}
	o.fields["auth.forward"], o.logins = target, append(o.logins, found[0])
	return true
}

// address returns the service and its port as a site names them.
func (l login) address() string {
	return fmt.Sprintf("%s:%d", strings.TrimSuffix(nameOf(l.service)+"."+l.shared, "."), l.port)
}

// prepare lets sites reach the service. One of a shared project stays as its own files say.
func (l login) prepare(p *conversion) {
	if l.shared != "" {
		p.note("sites ask %s about their visitors, which takes the role privileged; that service needs the port in `expose` or in a route",
			l.address())
		return
	}
	l.admitSites(p)
	p.logins = append(p.logins, l)
}

// servicesNamed returns the selected services that have a name in Docker's networks.
func servicesNamed(project *types.Project, host string) []string {
	if _, ok := project.Services[host]; ok {
		return []string{host}
	}

	return slices.DeleteFunc(project.ServiceNames(), func(name string) bool {
		s := project.Services[name]
		names := []string{name, s.Hostname, cmp.Or(s.ContainerName, project.Name+"-"+name+"-1")}
		for _, n := range s.Networks {
			names = append(names, value(n).Aliases...)
		}
		return !slices.ContainsFunc(names, func(own string) bool { return own != "" && strings.EqualFold(own, host) })
	})
}

// admitSites lets the sites of all machines reach the port, if networks keep services apart.
func (l login) admitSites(p *conversion) {
	if p.separated {
		allow := p.object(p.key("Allow", "auth-"+l.service), "services."+l.service)
		admitEveryone(allow, p.hostOf(p.source.Services[l.service]).Name)
		allow[fmt.Sprint("spec.ports.tcp-", l.port, ".port")] = api.Int(l.port)
	}
}

// declarePort adds the port to its Service. One without ports leads to all.
func (l login) declarePort(p *conversion) {
	f := p.Objects[p.key("Service", l.service)]
	if ports := servicePorts(f); len(ports) > 0 && !slices.Contains(ports, uint16(l.port)) {
		f[fmt.Sprint("spec.ports.p", l.port, ".port")] = api.Int(l.port)
	}
}
