package compose

import (
	"context"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/spec/fork"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/features"
)

// isExempt is [exemption.Covers] for a client. A fork takes the files of its source, so it has the source's exemptions for those.
func isExempt(ctx context.Context, c Cluster, topic string, u exemption.Use) (bool, error) {
	behind, err := machineWithout(ctx, c, features.Privacy) // such a peer may not know the kind
	if err != nil || behind != "" {
		return behind != "", err
	}

	upgrade, err := get(ctx, c, exemption.Upgrade())
	if upgrade != nil {
		return true, nil
	}
	if err != nil && !client.Is(err, api.Forbidden) { // the people of one project may not read it
		return false, err
	}

	name := u.Key(topic).Namespace
	namespace, err := get(ctx, c, fork.Key(name))
	if err != nil {
		return false, err
	}
	if f, isFork := fork.Read(name, namespace.GetFields()); isFork {
		u = u.In(f.Source)
	}

	o, err := get(ctx, c, u.Key(topic))
	return slices.Contains(api.Fields(o.GetFields()).Strings(exemption.FieldCovers), u.String()), err
}

// needlessExemptions returns the project's exemptions about labels that these files don't rely on. The upgrade has no labels, so it
// covers all sites that might. applied lists the deployed objects; only an apply that converts all their sites can tell.
func (p *Project) needlessExemptions(ctx context.Context, c Cluster, applied []string) (keys []api.Key) {
	for _, line := range applied {
		name, isSite := strings.CutPrefix(line, "Site/")
		if isSite && p.Objects[api.Key{Kind: "Site", Namespace: p.Namespace, Name: name}] == nil {
			return nil
		}
	}

	var topics []string
	if len(p.routesInClear()) == 0 {
		topics = append(topics, exemption.PlainSites)
	}
	if p.unknownProxy == "" || value(p.proxyProject) != "" {
		topics = append(topics, exemption.UnnamedProxy)
	}

	for _, topic := range topics {
		key := exemption.Key(p.Namespace, topic)
		if o, _ := get(ctx, c, key); o != nil { // an older peer lacks the kind
			keys = append(keys, key)
		}
	}
	return keys
}
