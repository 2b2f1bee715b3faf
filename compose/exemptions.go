package compose

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/features"
)

// isExempt is [exemption.Covers] for a client.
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

	o, err := get(ctx, c, u.Key(topic))
	return slices.Contains(api.Fields(o.GetFields()).Strings(exemption.FieldCovers), u.String()), err
}
