package compose

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/kinds/volume"
)

// Cluster reads objects.
type Cluster interface {
	Get(context.Context, *apiv1.GetRequest) (*apiv1.GetResponse, error)
}

// The config that lists the objects which came from the files, and its field. Others in the namespace are never pruned.
const inventory, inventoryField = config.Inventory, config.InventoryObjects

// inventoryDeleted names the objects that the last apply has deleted, and that keep their lines. So an apply that brings one back changes
// the inventory, and a concurrent one reads its files again.
const inventoryDeleted = "spec.values.deleted"

// IsInventory reports whether an object lists the objects of a project.
func IsInventory(key api.Key) bool { return key == config.Key(key.Namespace, inventory) }

// holdsData reports whether an object stays until a person deletes it by name.
func holdsData(key api.Key) bool { return secret.Is(key) || volume.Is(key) }

// Track adds the project's inventory to its objects. With prune, it returns the objects that have left the files, for
// the caller to delete. Without, they stay in the inventory and get a note. It always returns the former workload of a
// service that has joined the pod of another, or has changed between job and deployment, a site whose labels are left out,
// and the sites and Allows that have left the files which it has read.
// Images that were not built stay as deployed, and volumes keep their settings. A service with one replica and no clients gets
// the onLoss and the restart policy with which it runs only once.
// It fails if sites depend on a PROXY_PROJECT that is not set, if a site would bypass a guard in another project's labels, if it
// would serve a route for HTTPS in clear, or if a spec would show a credential.
func (p *Project) Track(ctx context.Context, c Cluster, prune bool) (gone []api.Key, err error) {
	own := config.Key(p.Namespace, inventory)
	old, err := get(ctx, c, own)
	if err != nil {
		return nil, err
	}
	exemptions, err := relianceOf(ctx, c, p.Namespace)
	if err != nil {
		return nil, err
	}
	shared, err := p.trackProxy(ctx, c, old.GetFields(), exemptions)
	if err != nil {
		return nil, err
	}
	if err := p.refuseCutHosts(ctx, c); err != nil {
		return nil, err
	}
	applied, err := p.yieldSites(ctx, c, strings.Fields(api.Fields(old.GetFields()).String(inventoryField)))
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(p.yieldLoopbackPorts(ctx, c), p.refuseRoutesInClear(ctx, c, exemptions), p.refuseShownCredentials(ctx, c)); err != nil {
		return nil, err
	}
	guards, err := p.trackGuards(ctx, c)
	if err != nil {
		return nil, err
	}

	if err := exemptions.keepOpen(ctx, c, p.input.unread); err != nil {
		return nil, err
	}
	sources := inputsOf(old.GetFields())
	p.recordInputs(sources, exemptions)
	lines, gone, err := p.settle(ctx, c, applied, sources, prune)
	if err != nil {
		return nil, err
	}
	p.Objects[own] = api.Fields{inventoryField: api.Str(strings.Join(lines, " "))}
	if len(gone) > 0 {
		p.Objects[own][inventoryDeleted] = api.Str(fmt.Sprint(gone))
	}
	sources.addTo(p.Objects[own], lines)
	p.memory.addTo(p.Objects[own])
	if shared != "" {
		p.Objects[own][config.InventoryProxy] = api.Str(shared)
	}
	if guards != "" {
		p.Objects[own][inventoryGuards] = api.Str(guards)
	}
	if err := cmp.Or(p.fitDevices(ctx, c), p.keepAdoptedImages(ctx, c), p.keepUnread(ctx, c), p.linkProjects(ctx, c)); err != nil {
		return nil, err
	}
	return gone, cmp.Or(p.keepImages(ctx, c), p.keepJobs(ctx, c), p.keepVolumes(ctx, c), p.runWorkersOnce(ctx, c),
		p.noteRestarts(ctx, c), p.noteConflicts(ctx, c), p.fitPeers(ctx, c))
}

func lineOf(key api.Key) string { return key.Kind + "/" + key.Name }

// settle decides about the applied objects that have left the files. It returns the new lines of the inventory, and the objects to
// delete. These keep their lines, since a rollback may bring them back.
func (p *Project) settle(
	ctx context.Context, c Cluster, applied []string, sources inputs, prune bool,
) (lines []string, gone []api.Key, err error) {
	for _, key := range p.Keys() {
		if !holdsData(key) || p.isCopiedLogin(key) {
			lines = append(lines, lineOf(key))
		}
	}

	w := withdrawal{Project: p, inputs: sources, staying: map[api.Key]api.Fields{}}
	for _, line := range applied {
		key := api.Key{Namespace: p.Namespace}
		key.Kind, key.Name, _ = strings.Cut(line, "/")
		if p.Objects[key] != nil {
			continue
		}
		o, err := get(ctx, c, key)
		if err != nil {
			return nil, nil, err
		}
		if o == nil {
			continue
		}

		lines = append(lines, line)
		if p.isReplaced(key, o.GetFields()) || (prune && !holdsData(key) && !slices.Contains(p.dormant, key)) {
			w.gone = append(w.gone, key)
		} else {
			w.staying[key] = o.GetFields()
		}
	}
	if err := w.withdraw(ctx, c); err != nil {
		return nil, nil, err
	}

	for _, key := range slices.SortedFunc(maps.Keys(w.staying), api.Key.Compare) {
		p.noteStaying(key)
	}
	return unique(lines), w.gone, nil
}

// isReplaced reports whether an object must go although the files may still name its service, and notes the reason.
func (p *Project) isReplaced(key api.Key, deployed api.Fields) bool {
	switch {
	case site.Is(key) && p.Objects[p.superseded[key]] != nil:
		p.note("%s is deleted, since %s now serves its host", key, p.superseded[key])
	case !site.Is(key) && p.superseded[key] != api.Key{}: // it would run twice, on the same data
		p.noteSuperseded(key, deployed)
	case p.Objects[otherWorkload(key)] != nil:
		p.note("%s is deleted, since its service now runs as %s", key, otherWorkload(key))
	case hasConvertedRoute(deployed, p.labelled[key]): // it may publish a route that is now restricted
		p.note("%s is deleted, since the routes of its host are left out", key)
	default:
		return false
	}
	return true
}

func (p *Project) noteStaying(key api.Key) {
	switch {
	case slices.Contains(p.dormant, key):
		p.note("%s is not selected, and stays as it is", key)
	case p.labelled[key] != nil:
		p.note("%s still serves its host, since a person may have written it; --prune deletes it", key)
	case site.Is(key):
		p.note("%s still serves its host, since it may come from a file that this apply has not read; --prune deletes it", key)
	default:
		p.note("%s is no longer in the files; --prune deletes it", key)
	}
}

// hasConvertedRoute reports whether a site leads to one of some services in the way that labels do: closed or without a time limit,
// or by the route of x-site, and without a guard for the whole site. Otherwise a person may have replaced it.
func hasConvertedRoute(f api.Fields, services []string) bool {
	if len(services) == 0 || hasOwnGuard(f) {
		return false
	}
	return slices.ContainsFunc(site.Routes(f), func(r site.Route) bool {
		isConverted := isClosed(f, r) || f.Bool(r.At+".noTimeout") || r.At == routeOfExtension
		return isConverted && slices.ContainsFunc(services, func(name string) bool { return r.Weights[name] > 0 })
	})
}

// hasGuard reports whether a site has a guard at a route, or at "spec" for all routes.
func hasGuard(f api.Fields, at string) bool {
	return f.Has(at+".allow") || f.Has(at+".auth.basic") || f.Has(at+".auth.forward")
}

// otherWorkload returns the job with a deployment's name, and the other way round. For other kinds it returns no valid key.
func otherWorkload(key api.Key) api.Key {
	key.Kind = map[string]string{"Deployment": "Job", "Job": "Deployment"}[key.Kind]
	return key
}

// keepVolumes leaves existing volumes as they are. Compose files can't express sizes, copies or backups, so they must
// not remove them.
func (p *Project) keepVolumes(ctx context.Context, c Cluster) error {
	for _, key := range slices.DeleteFunc(p.Keys(), func(k api.Key) bool { return !volume.Is(k) }) {
		old, err := get(ctx, c, key)
		if err != nil {
			return err
		}
		if f := api.Fields(old.GetFields()); old != nil && !f.Has(volume.FieldOwner) {
			p.Objects[key] = f
		}
	}
	return nil
}

// Applied returns the existing objects that came from any version of the files, except those of the services that are left out.
// Of those that hold data, it returns only the copies of logins for DNS.
func (p *Project) Applied(ctx context.Context, c Cluster) ([]api.Key, error) {
	empty := Project{Namespace: p.Namespace, Objects: map[api.Key]api.Fields{}, proxyProject: new("")}
	keys, err := empty.Track(ctx, c, true)
	keys = append(keys, site.CopiedLogins(p.Namespace, empty.Objects[config.Key(p.Namespace, inventory)])...)
	if rest := slices.DeleteFunc(slices.Clone(keys), func(k api.Key) bool { return slices.Contains(p.spared, k) }); len(rest) < len(keys) {
		return rest, err // the inventory stays with them
	}
	return append(keys, empty.Keys()...), err
}

// get returns an object, or nil if it doesn't exist.
func get(ctx context.Context, c Cluster, key api.Key) (*apiv1.Object, error) {
	got, err := c.Get(ctx, &apiv1.GetRequest{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name})
	if list := got.GetObjects(); len(list) > 0 && !list[0].GetDeleting() {
		return list[0], nil
	}
	if client.Is(err, api.NotFound) {
		return nil, nil
	}
	return nil, err
}
