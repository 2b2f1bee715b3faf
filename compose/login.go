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
}

// forwardAuth converts the address of forward authentication, and reports whether it leads to one service of the project.
func (o *routeOptions) forwardAuth(p *conversion, address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" {
		return false
	}
	name := serviceNamed(p.source, u.Hostname())
	port, err := strconv.Atoi(cmp.Or(u.Port(), "80"))
	if err != nil || name == "" {
		return false
	}

	o.login, o.optional = login{name, port}, o.optional || name != u.Hostname()
	o.set("auth.forward", api.Str(fmt.Sprintf("%s:%d%s", nameOf(name), port, u.RequestURI())))
	return true
}

// serviceNamed returns the service that has a name in Docker's networks, or "" if none or several have it.
func serviceNamed(project *types.Project, host string) string {
	if _, ok := project.Services[host]; ok {
		return host
	}

	found := slices.DeleteFunc(project.ServiceNames(), func(name string) bool {
		s := project.Services[name]
		names := []string{name, s.Hostname, cmp.Or(s.ContainerName, project.Name+"-"+name+"-1")}
		for _, n := range s.Networks {
			names = append(names, value(n).Aliases...)
		}
		return !slices.ContainsFunc(names, func(own string) bool { return own != "" && strings.EqualFold(own, host) })
	})
	if len(found) != 1 {
		return ""
	}
	return found[0]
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
