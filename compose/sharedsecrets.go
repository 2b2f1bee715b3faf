package compose

import (
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/site"
)

// credentialHeader matches the names of headers with credentials that [confidential] does not know.
var credentialHeader = lazy.Regexp(`(?i)(^|-)(auth|authorization|cookie)$`)

func isCredentialHeader(name string) bool {
	return credentialHeader().MatchString(name) || confidential(strings.ReplaceAll(name, "-", "_"))
}

// refuseMissingSecrets refuses a project whose routes need a secret that a shared project lacks.
func refuseMissingSecrets(p *conversion) {
	for _, name := range p.source.ServiceNames() {
		settings := strings.Join(p.proxies.routers[name].settingsInUse(p.proxies), "\n")
		for _, other := range p.shared {
			for _, variable := range slices.Sorted(maps.Keys(other.vars.given)) {
				if strings.Contains(settings, referenceTo(variable)) {
					place{p, "services." + name}.refuse("labels", "a route needs %s of the project in %s, and it is not set; "+
						"export it, or set it in the .env of that project", variable, other.dir)
				}
			}
		}
	}
}

// markPassedSecrets gives a reference to the unset secrets that services name without a value. Caddy may insert them into a block.
func (p *conversion) markPassedSecrets() {
	for _, s := range p.source.Services {
		for name, value := range s.Environment {
			if value == nil && confidential(name) {
				s.Environment[name] = new(p.vars.supply(name, false))
			}
		}
	}
}

// settingsInUse returns the names and values of the settings in the blocks of Caddy, and in the middlewares of the open routers.
func (r *routers) settingsInUse(all *proxies) (texts []string) {
	for key, value := range r.labels {
		if isOfCaddyBlock(key, value) {
			texts = append(texts, key, value)
		}
	}

	for _, router := range r.names() {
		if r.access[router].Closed != "" {
			continue
		}

		list := strings.Join(r.access[router].Middlewares, ",") + "," + r.labels[router+".middlewares"]
		for _, name := range unchained(all.middlewares, list, 0) {
			for key, value := range all.middlewares.Below(middlewares + localName(name)) {
				texts = append(texts, key, value)
			}
		}
	}
	return texts
}

// noteSecretHeaders reports the headers whose names suggest a secret, and that a site adds to requests.
func noteSecretHeaders(p *conversion) {
	for key := range p.labelled {
		f := p.Objects[key]
		for _, r := range site.Routes(f) {
			for name, value := range f.Map(r.At + ".headers.request") {
				if value != "" && isCredentialHeader(name) {
					p.note("%s contains the value of the header %s, which the history keeps in clear text", key, name)
				}
			}
		}
	}
}
