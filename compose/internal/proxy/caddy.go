package proxy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
)

var (
	// CaddyListening matches the global options of Caddy that change where it listens, or whom it accepts.
	CaddyListening = lazy.Regexp(`default_bind|https?_port|listener_wrappers|import\b`)
	caddyComment   = lazy.Regexp(`(?m)(^|\s)#.*`)
	caddyVariable  = lazy.Regexp(`\{\$\w+(:[^}]*)?\}`)
	caddyHost      = lazy.Regexp(`^(?:\w+://)?([^:/]*)`)
	// caddyHandler matches the directives that decide who answers a request.
	caddyHandler = lazy.Regexp(`^(\d+_)?(file_server|handle|handle_path|php_fastcgi|reverse_proxy|rewrite|route)(_\d+)?$`)
)

// Caddy holds the settings of one caddy-docker-proxy.
type Caddy struct {
	container  Container
	base       string // the Caddyfile to which it adds the labels, without comments
	unreadable error  // why some settings are unknown
}

// IsCaddy reports whether a container runs caddy-docker-proxy.
func (c Container) IsCaddy() bool {
	if c.imageName() == "caddy-docker-proxy" || slices.Contains(c.words(), "docker-proxy") {
		return true
	}
	isNamed := strings.Contains(c.Service.Name+" "+c.imageName(), "caddy") || c.variable("CADDY_INGRESS_NETWORKS") != ""
	return isNamed && (c.hasDockerSocket() || c.variable("DOCKER_HOST") != "")
}

// ReadCaddy reads the settings of a container that runs caddy-docker-proxy.
func ReadCaddy(c Container) *Caddy {
	caddy := &Caddy{container: c}
	switch file := caddy.option("caddyfile-path"); {
	case c.Unreadable != nil:
		caddy.unreadable = c.Unreadable
	case c.runsScript("caddy", "docker-proxy"):
		caddy.unreadable = fmt.Errorf("%s starts it", c.words()[0])
	case caddy.option("envfile") != "":
		caddy.unreadable = fmt.Errorf("some come from %s", caddy.option("envfile"))
	case file != "":
		caddy.base, caddy.unreadable = c.readFile(file)
	}

	caddy.base = withVariables([]*Caddy{caddy}, caddyComment().ReplaceAllString(caddy.base, ""))
	return caddy
}

// withVariables replaces each {$NAME} with the value of the first proxy that has one. Without any proxy, the text stays.
func withVariables(caddies []*Caddy, text string) string {
	if len(caddies) == 0 {
		return text
	}

	return caddyVariable().ReplaceAllStringFunc(text, func(variable string) (value string) {
		name, fallback, _ := strings.Cut(variable[len("{$"):len(variable)-len("}")], ":")
		for _, c := range caddies {
			value = cmp.Or(value, c.container.variable(name))
		}
		return cmp.Or(value, fallback)
	})
}

// option returns the value of a flag, or of the variable that overrides it.
func (c *Caddy) option(flag string) string {
	variable := "CADDY_DOCKER_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
	return cmp.Or(c.container.variable(variable), parseFlags(c.container.words())[flag])
}

// Restriction returns why the proxy's own settings may refuse the visitors of an address, or "".
func (c *Caddy) Restriction(address string) string {
	name, host := c.container.Service.Name, CaddyHost(address)
	if c.unreadable != nil {
		return unreadable(name, c.unreadable)
	}

	for _, word := range List(strings.ReplaceAll(c.base, `"`, " ")) {
		named := CaddyHost(word)
		if CaddyListening().MatchString(word) || named == host || covers(host, named) || (named != "*" && covers(named, host)) {
			return fmt.Sprintf("the Caddyfile of service %s has %s, which may restrict them; write a Site", name, named)
		}
	}
	return ""
}

// Hides returns why the public does not reach a service at an address through this proxy, or "".
func (c *Caddy) Hides(address string, to Container) string {
	name, port := c.container.Service.Name, "443"
	if strings.HasPrefix(address, "http://") {
		port = "80"
	}

	switch prefix := cmp.Or(c.option("label-prefix"), "caddy"); {
	case prefix != "caddy":
		return fmt.Sprintf("service %s reads only the labels that begin with %s", name, prefix)
	case !slices.Contains(c.container.public(map[string]string{"80": ":80", "443": ":443"}), port):
		return fmt.Sprintf("service %s does not publish port %s at all addresses; use `peer forward`, or write a Site with allow", name, port)
	case !c.container.Reaches(to) || !c.isOnIngress(to):
		return fmt.Sprintf("it is on no ingress network of service %s", name)
	}
	return ""
}

// isOnIngress reports whether a service is on one of the networks that the proxy names, if it names any.
func (c *Caddy) isOnIngress(to Container) bool {
	ingress := List(cmp.Or(c.container.variable("CADDY_INGRESS_NETWORKS"), c.option("ingress-networks")))
	return len(ingress) == 0 || to.isOnAny(ingress) || to.Service.Labels["caddy_ingress_network"] != ""
}

// CaddyHost returns an address of Caddy without its scheme, port and path.
func CaddyHost(address string) string {
	return strings.ToLower(caddyHost().FindStringSubmatch(address)[1])
}

// HasOtherPort reports whether an address of Caddy names a port other than 80 and 443.
func HasOtherPort(address string) bool {
	host, _, _ := strings.Cut(strings.ReplaceAll(address, "://", ""), "/")
	_, port, ok := strings.Cut(host, ":")
	return ok && port != "80" && port != "443"
}
