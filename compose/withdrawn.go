package compose

import (
	"context"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/allow"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
)

// A site or an Allow gives access, so it ends with the lines that it was converted from, without --prune. An apply that doesn't read
// those lines leaves it alone.

func followsFiles(key api.Key) bool { return site.Is(key) || allow.Is(key) }

// withdrawal decides about the objects that a project has applied, and that its files no longer produce.
type withdrawal struct {
	*Project
	inputs inputs
	// staying has the deployed specs of those that are not deleted so far.
	staying map[api.Key]api.Fields
	gone    []api.Key
}

// withdraw takes the routes and Allows that have left the files out of the staying objects. Sites come first, since one that stays may
// need an Allow or a login.
func (w *withdrawal) withdraw(ctx context.Context, c Cluster) error {
	var allows, logins []api.Key
	for _, key := range slices.SortedFunc(maps.Keys(w.staying), api.Key.Compare) {
		switch {
		case site.Is(key):
			w.withdrawRoutes(key)
		case allow.Is(key):
			allows = append(allows, key)
		case secret.Is(key):
			logins = append(logins, key)
		case key == config.Key(w.Namespace, key.Name) && !slices.Contains(w.dormant, key):
			w.noteSuccessor(key)
		}
	}
	if len(allows)+len(logins) == 0 {
		return nil
	}

	sites, err := w.visible(ctx, c, "Site")
	if err != nil {
		return err
	}
	sites = w.withBeside(w.withoutConverted(sites))
	for _, key := range logins {
		w.noteUnusedLogin(key, sites)
	}
	for _, key := range allows {
		earlier, isRecorded := w.inputs[lineOf(key)]
		isRead := !slices.Contains(w.dormant, key) && (!isRecorded || w.input.covers(earlier))
		if isRead && !w.selectsStayingPods(key) && !admitsSite(key, w.staying[key], sites) {
			w.remove(key)
		}
	}
	return nil
}

// noteSuccessor reports a config whose files are now in a secret.
func (w *withdrawal) noteSuccessor(key api.Key) {
	mounted := nameOf(secret.MountedPrefix + key.Name)
	for _, name := range []string{mounted, archiveName(mounted), key.Name} {
		if successor := secret.Key(w.Namespace, name); w.Objects[successor] != nil {
			w.note("%s is replaced by %s; --prune deletes it", key, successor)
			delete(w.staying, key)
			return
		}
	}
}

func (w *withdrawal) remove(key api.Key) {
	delete(w.staying, key)
	w.gone = append(w.gone, key)
	w.note("%s is deleted, since it is no longer in the files", key)
}

// withdrawRoutes deletes a converted site, or only some routes if others lead to services that this apply has not read.
func (w *withdrawal) withdrawRoutes(key api.Key) {
	f := w.staying[key]
	if isHandWritten(f) {
		return
	}

	services := unique(servicesOf(f))
	read := slices.DeleteFunc(slices.Clone(services), func(name string) bool { return !w.hasRead(key, name) })
	earlier, isRecorded := w.inputs[lineOf(key)]
	switch {
	case len(services) == 0: // it only redirects
		if isRecorded && w.input.covers(earlier) && !slices.Contains(w.dormant, key) {
			w.remove(key)
		}
	case len(read) == len(services):
		w.remove(key)
	case len(read) > 0:
		w.Objects[key] = withoutRoutesTo(f, read)
		w.note("%s no longer leads to %s; its other routes stay", key, strings.Join(read, ", "))
		delete(w.staying, key)
	}
}

// hasRead reports whether this apply knows the labels that a service had for a site. It does for one whose profile is off, if they
// are gone. Without a recorded input, a service that the files lack may be in another file.
func (w *withdrawal) hasRead(key api.Key, service string) bool {
	earlier, isRecorded := w.inputs[lineOf(key)]
	isSpared := slices.Contains(w.spared, api.Key{Kind: "Deployment", Namespace: w.Namespace, Name: service})
	isKnown := slices.Contains(w.input.unrouted, service) && !isSpared
	for name := range w.Services {
		isKnown = isKnown || nameOf(name) == service
	}

	if isKnown {
		return !isRecorded || w.input.coversLabels(earlier)
	}
	return !slices.Contains(w.input.Services, service) && isRecorded && w.input.covers(earlier)
}

// withoutRoutesTo returns a site in which no visitor reaches some services. A path that is closed stays so.
func withoutRoutesTo(f api.Fields, services []string) api.Fields {
	rest := f.Clone()
	for _, r := range site.Routes(f) {
		leadsThere := slices.ContainsFunc(services, func(name string) bool { return r.Weights[name] > 0 })
		switch {
		case !leadsThere || slices.Equal(f.Strings(r.At+".allow"), []string{denyAll}):
		case r.At == "spec":
			maps.DeleteFunc(rest, func(path, _ string) bool { return path == "spec.to" || api.Below(path, "spec.split") })
		default:
			maps.DeleteFunc(rest, func(path, _ string) bool { return api.Below(path, r.At) })
		}
	}
	return rest
}

// selectsStayingPods reports whether an Allow is about a workload that this apply leaves as it is. Without it, those pods would be open
// to all, or cut off.
func (w *withdrawal) selectsStayingPods(rule api.Key) bool {
	for key, f := range w.staying {
		if otherWorkload(key).Kind == "" {
			continue
		}
		for _, side := range []string{"spec.from.labels", "spec.to.labels"} {
			for label, value := range w.staying[rule].Map(side) { // a converted side has one label at most
				if f.String(api.Child("spec.labels", label)) == value {
					return true
				}
			}
		}
	}
	return false
}

// withoutConverted returns those of some sites that are in the project's namespace, and that this apply neither converts nor deletes.
func (w *withdrawal) withoutConverted(sites map[api.Key]api.Fields) map[api.Key]api.Fields {
	others := map[api.Key]api.Fields{}
	for key, f := range sites {
		if key.Namespace == w.Namespace && w.Objects[key] == nil && !slices.Contains(w.gone, key) {
			others[key] = f
		}
	}
	return others
}

// admitsSite reports whether one of some sites reaches a service, or its login, through an Allow such as clients-SERVICE.
func admitsSite(rule api.Key, f api.Fields, sites map[api.Key]api.Fields) bool {
	if f.String("spec.from.namespace") != "*" {
		return false
	}

	_, service, _ := strings.Cut(rule.Name, "-")
	for _, fields := range sites {
		for path := range fields {
			if strings.HasPrefix(fields.String(path), service+":") {
				return true
			}
		}
	}
	return false
}
