package exemption

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
)

// The topics of sites that came from the labels of a proxy. The cluster doesn't have these labels, so each site or project counts
// that may rely on the earlier default.
const (
	// PlainSites is the topic of sites that serve a route for HTTPS in clear, for lack of a certificate.
	PlainSites = "plain-sites"
	// UnnamedProxy is the topic of projects that have labels for a proxy on an external network, and don't name it.
	UnnamedProxy = "unnamed-proxy"
)

func plainSites() Topic {
	return Topic{
		Name:   PlainSites,
		Keeps:  "serves HTTP without a certificate even if its labels ask for HTTPS",
		Before: "If the labels ask for HTTPS, set ACME_EMAIL in .env, and deploy.",
		Uses: func(c lifecycle.Cluster) (uses []Use) {
			for _, inventory := range inventories(c) {
				for _, site := range sitesOf(c, inventory) {
					if !site.Fields.Has("spec.tls.acme.email") && !site.Fields.Has("spec.tls.secret") && !site.Fields.Bool("spec.tls.passthrough") {
						uses = append(uses, Use{Object: site.Key})
					}
				}
			}
			return uses
		},
	}
}

func unnamedProxy() Topic {
	return Topic{
		Name:   UnnamedProxy,
		Keeps:  "gets sites without PROXY_PROJECT even if a proxy on an external network has guarded them",
		Before: "If the project has such a proxy, set PROXY_PROJECT in .env to its directory or to none, and deploy.",
		Uses: func(c lifecycle.Cluster) (uses []Use) {
			for _, inventory := range inventories(c) {
				if !inventory.Fields.Has(config.InventoryProxy) && len(sitesOf(c, inventory)) > 0 {
					uses = append(uses, OfProject(inventory.Key.Namespace))
				}
			}
			return uses
		},
	}
}

// OfProject returns the use that stands for a whole project.
func OfProject(namespace string) Use {
	return Use{Object: api.Key{Kind: selector.NamespaceKind, Name: namespace}}
}

// inventories returns the configs in which Compose projects list their objects.
func inventories(c lifecycle.Cluster) (list []*lifecycle.Object) {
	for _, o := range c.Objects("Config") {
		if o.Key.Name == config.Inventory && !o.Deleted {
			list = append(list, o)
		}
	}
	return list
}

// sitesOf returns the existing sites that an inventory lists.
func sitesOf(c lifecycle.Cluster, inventory *lifecycle.Object) (sites []*lifecycle.Object) {
	for entry := range strings.FieldsSeq(inventory.Fields.String(config.InventoryObjects)) {
		name, isSite := strings.CutPrefix(entry, "Site/")
		o, exists := c.Object(api.Key{Kind: "Site", Namespace: inventory.Key.Namespace, Name: name})
		if isSite && exists && !o.Deleted {
			sites = append(sites, o)
		}
	}
	return sites
}
