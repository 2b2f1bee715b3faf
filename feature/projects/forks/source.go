package forks

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/feature/projects/rollback"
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
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/vault"
)

// project holds the specs of a fork's source.
type project struct {
	// limits is the spec of its Namespace.
	limits api.Fields
	specs  map[api.Key]api.Fields
	// gaps name the parts of an earlier time that are gone.
	gaps []string
}

func (p project) keys() []api.Key { return slices.SortedFunc(maps.Keys(p.specs), api.Key.Compare) }

// readProject returns the source of a request, with references in place of its secrets' values.
func readProject(c *peer.Core, req *apiv1.ForkRequest) project {
	p := project{limits: specOf(confine.Written(c, fork.Key(req.GetSource()))), specs: map[api.Key]api.Fields{}}
	if req.GetBeforeMs() != 0 {
		p.readEarlier(c, req.GetSource(), time.UnixMilli(req.GetBeforeMs()))
	}
	if len(p.specs) == 0 {
		p.readPresent(c, req.GetSource())
	}

	delete(p.specs, secret.Key(req.GetSource(), fork.LoginSecret))
	for key, spec := range p.specs { // the order has no effect
		if confine.IsSite(key) && spec.Has("spec.tls.acme.email") { // the fork orders its own certificate
			delete(p.specs, site.Secret(key, spec))
		}
	}
	return p
}

// isCopied reports whether a fork gets an object with some fields.
func isCopied(key api.Key, f api.Fields) bool {
	return !f.Has(engine.FieldParent) && !pod.IsOneOff(f) && !admit.IsSetting(key) && !maintenancemode.Is(key)
}

func (p *project) readPresent(c *peer.Core, namespace string) {
	for _, o := range confine.Objects(c, namespace) {
		if !isCopied(o.Key, o.Fields) {
			continue
		}
		spec := specOf(confine.Written(c, o.Key))
		if len(spec.Keys("spec.containers")) > 0 {
			pinImages(c, o, spec)
			if o.Fields.String("lifecycle.target") == api.TargetStopped {
				spec["lifecycle.target"] = api.Str(api.TargetStopped)
			}
		}
		p.specs[o.Key] = spec
	}
}

// readEarlier reads the specs from just before a time. It reads none if the project did not exist then.
func (p *project) readEarlier(c *peer.Core, namespace string, before time.Time) {
	for _, key := range c.Keys() {
		if key.Namespace != namespace {
			continue
		}
		spec, existed, gaps := rollback.SpecBefore(c, key, before)
		if existed && isCopied(key, spec) {
			p.specs[key], p.gaps = specOf(spec), append(p.gaps, gaps...)
		}
	}
	if len(p.specs) == 0 {
		p.gaps = []string{"this cluster has no specs of " + namespace + " from that time, so the fork gets the present ones"}
	}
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
