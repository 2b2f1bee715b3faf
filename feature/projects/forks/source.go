package forks

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/kinds/maintenancemode"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/vault"
)

// project holds the specs of a fork's source.
type project struct {
	// limits is the spec of its Namespace.
	limits api.Fields
	specs  map[api.Key]api.Fields
}

func (p project) keys() []api.Key { return slices.SortedFunc(maps.Keys(p.specs), api.Key.Compare) }

// readProject returns the source of a request, with references in place of its secrets' values.
func readProject(c *peer.Core, req *apiv1.ForkRequest) project {
	p := project{limits: specOf(confine.Written(c, fork.Key(req.GetSource()))), specs: map[api.Key]api.Fields{}}
	objects := confine.Objects(c, req.GetSource())
	for _, o := range objects {
		if !pod.IsOneOff(o.Fields) && !admit.IsSetting(o.Key) && !maintenancemode.Is(o.Key) {
			p.specs[o.Key] = specOf(confine.Written(c, o.Key))
		}
	}

	delete(p.specs, secret.Key(req.GetSource(), fork.LoginSecret))
	for _, o := range objects {
		switch spec := p.specs[o.Key]; {
		case spec == nil:
		case confine.IsSite(o.Key) && spec.Has("spec.tls.acme.email"): // the fork orders its own certificate
			delete(p.specs, site.Secret(o.Key, spec))
		case len(spec.Keys("spec.containers")) > 0:
			pinImages(c, o, spec)
			if o.Fields.String("lifecycle.target") == api.TargetStopped {
				spec["lifecycle.target"] = api.Str(api.TargetStopped)
			}
		}
	}
	return p
}

func specOf(f api.Fields) api.Fields {
	spec := f.Clone()
	maps.DeleteFunc(spec, func(path, _ string) bool { return !api.Below(path, "spec") })
	return spec
}

// pinImages gives the containers of a workload's spec the digests that its pods run, since their tags may have moved.
func pinImages(c *peer.Core, o *lifecycle.Object, spec api.Fields) {
	update.Resolve(spec)
	pods := []*lifecycle.Object{o}
	for _, child := range c.Cluster(nil).Children(o, c.Catalog().Table(o.Key.Kind).Parent) {
		pods = append(pods, child.Object)
	}
	for _, container := range spec.Keys("spec.containers") {
		for _, p := range pods {
			pod.PinImage(spec, container, p)
		}
	}
}

// mayCopy returns an error if a secret or a volume is shared with a privileged pod, and the caller lacks that right.
func (p project) mayCopy(caller auth.Caller, privileges *auth.Privileges, c *peer.Core) *api.Error {
	for _, key := range p.keys() {
		if !secret.Is(key) && !volume.Is(key) {
			continue
		}
		if fault := privileges.MayReach(caller, c, key); fault != nil {
			return fault
		}
	}
	return nil
}

// reveal replaces the references of the secrets with their values.
func (p project) reveal(ctx context.Context, v *vault.Follower) error {
	for _, key := range slices.DeleteFunc(p.keys(), func(key api.Key) bool { return !secret.Is(key) }) {
		for name, ref := range p.specs[key].Map(secret.Values) {
			item, err := v.Read(ctx, key, ref)
			if err != nil {
				return fmt.Errorf("copy the value %s of %s: %w", name, key, err)
			}
			p.specs[key][api.Child(secret.Values, name)] = api.Str(item.Value())
		}
	}
	return nil
}
