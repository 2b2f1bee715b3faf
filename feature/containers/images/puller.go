package images

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/sources"
)

// pullStep is the step of a pod that gets its images.
const pullStep = "image"

// Puller knows how to reach registries, and retries failed pulls when they may succeed.
type Puller struct {
	Core     *peer.Driver
	prefetch prefetcher
}

// RegistrySettings returns the values and files of the config that says how to reach registries.
func (p *Puller) RegistrySettings(ctx context.Context) (entries map[string]string, err error) {
	err = p.Core.Query(ctx, func(c *peer.Core) {
		entries = config.Entries(sources.LiveFields(c, config.Key(api.DefaultNamespace, imagestore.SettingsConfig)))
	})

	return entries, err
}

// Setting retries the failed pulls whenever the logins or settings of registries change.
func (p *Puller) Setting() sources.Setting {
	return sources.Setting{
		Keys: []api.Key{secret.Key(api.DefaultNamespace, imagestore.LoginSecret), config.Key(api.DefaultNamespace, imagestore.SettingsConfig)},
		Changed: func(ctx context.Context, _ []api.Fields, first bool) {
			if !first {
				p.retryPulls(ctx, func(string) bool { return true })
			}
		},
	}
}

// ImageLoaded retries the failed pulls that a new image may satisfy.
func (p *Puller) ImageLoaded(ctx context.Context, name string) {
	p.retryPulls(ctx, func(ref string) bool { return imagestore.SameRepository(ref, name) })
}

// retryPulls ends the backoff of this machine's pods that lack their images, if one of those is selected.
func (p *Puller) retryPulls(ctx context.Context, selected func(ref string) bool) {
	p.prefetch.forget(selected)

	var pods []api.Key
	_ = p.Core.Query(ctx, func(c *peer.Core) { // after an error, they wait for their backoff
		for _, key := range c.Placed() {
			if slices.ContainsFunc(c.Roots(key).Images, selected) {
				pods = append(pods, key)
			}
		}
	})

	for _, key := range pods {
		p.Core.Post(ctx, engine.Retry{Key: key, Step: pullStep})
	}
}

// Prefetch gets the image of a pod that may move here.
func (p *Puller) Prefetch(ctx context.Context, images host.Images, ref string) error {
	return p.prefetch.pull(ctx, images, ref)
}

// RegistryFaults warns of faulty settings for registries, which would otherwise show only at the next pull.
func RegistryFaults(r lifecycle.Edited) []string {
	if r.Key != config.Key(api.DefaultNamespace, imagestore.SettingsConfig) {
		return nil
	}
	return imagestore.CheckSettings(config.Entries(r.After))
}
