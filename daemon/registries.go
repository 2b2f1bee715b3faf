package daemon

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/oci/imagestore"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// pullStep is the step of a pod that gets its images.
const pullStep = "image"

// puller knows how to reach registries, and retries failed pulls when they may succeed.
type puller struct {
	core     *peer.Driver
	prefetch prefetcher
}

// registrySettings returns the values and files of the config that says how to reach registries.
func (p *puller) registrySettings(ctx context.Context) (entries map[string]string, err error) {
	err = p.core.Query(ctx, func(c *peer.Core) {
		entries = config.Entries(liveFields(c, config.Key(api.DefaultNamespace, imagestore.SettingsConfig)))
	})

	return entries, err
}

// liveFields returns the fields of an object. They are empty if it is missing or deleted.
func liveFields(c *peer.Core, key api.Key) api.Fields {
	seen, ok := c.See(key)
	if !ok || seen.Object.Deleted {
		return api.Fields{}
	}

	return seen.Object.Fields
}

// settings retries the failed pulls whenever the logins or settings of registries change.
func (p *puller) settings() setting {
	return setting{
		keys: []api.Key{secret.Key(api.DefaultNamespace, imagestore.LoginSecret), config.Key(api.DefaultNamespace, imagestore.SettingsConfig)},
		changed: func(ctx context.Context, _ []api.Fields, first bool) {
			if !first {
				p.retryPulls(ctx, func(string) bool { return true })
			}
		},
	}
}

// imageLoaded retries the failed pulls that a new image may satisfy.
func (p *puller) imageLoaded(ctx context.Context, name string) {
	p.retryPulls(ctx, func(ref string) bool { return imagestore.SameRepository(ref, name) })
}

// retryPulls ends the backoff of this machine's pods that lack their images, if one of those is selected.
func (p *puller) retryPulls(ctx context.Context, selected func(ref string) bool) {
	p.prefetch.forget(selected)

	var pods []api.Key
	_ = p.core.Query(ctx, func(c *peer.Core) { // after an error, they wait for their backoff
		for _, key := range c.Placed() {
			if slices.ContainsFunc(c.Roots(key).Images, selected) {
				pods = append(pods, key)
			}
		}
	})

	for _, key := range pods {
		p.core.Post(ctx, engine.Retry{Key: key, Step: pullStep})
	}
}
