package command

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
)

// Shown returns an object's name for a message. A bare name that no workload has gets no kind.
func (r *Resolver) Shown(key api.Key) string {
	if key == r.unmatched {
		return strings.TrimPrefix(key.String(), "pod/")
	}
	return key.String()
}

// ExplainUnmatched replaces a command's error about a missing pod, if the person wrote a bare name and not a pod's.
func (r *Resolver) ExplainUnmatched(ctx context.Context, err error) error {
	key := r.unmatched
	if key.Name == "" || strings.Contains(key.Name, "@") || !client.Is(err, api.NotFound) {
		return err
	}

	if guest := r.guestError(ctx, key); guest != nil {
		return guest
	}
	return cmp.Or(r.unmatchedError(ctx, key), err)
}

// unmatchedError says what else has the name of a missing pod, or a similar one. It returns nil if that pod has existed.
func (r *Resolver) unmatchedError(ctx context.Context, key api.Key) error {
	objects, _ := r.ObjectsIn(ctx, key.Name) // they only serve for a hint
	if i := slices.IndexFunc(objects, IsApp); i >= 0 && r.given == "" {
		return api.Errorf(api.NotFound, "%s is a project; name one of its objects, as in %[1]s/%s. `peer get -n %[1]s` lists them",
			key.Name, objects[i].GetKey().GetName())
	}

	if deleted, ok := r.DeletedWorkload(ctx, key); ok {
		if deleted == key {
			return nil
		}
		_, err := r.conn.GetOne(ctx, client.KeyTo(deleted)) // the peer says who deleted it
		return err
	}

	advice := cmp.Or(r.DidYouMean(ctx, key), r.similarProject(ctx, key.Name))
	if key.Namespace != api.DefaultNamespace {
		return noWorkload(key, advice)
	}
	advice = cmp.Or(advice, "; `peer apps` lists what runs")
	return api.Errorf(api.NotFound, "%s does not exist as an app, a pod or a project%s", key.Name, advice)
}

// noObject returns the error for project/NAME where a command finds no such project, or needs an object.
func (r *Resolver) noObject(ctx context.Context, project string) error {
	if err := r.CheckProject(project); err != nil {
		return err
	}
	objects, err := r.ObjectsIn(ctx, project)
	if err != nil {
		return err
	}
	if len(objects) > 0 {
		return api.Errorf(api.Invalid, "%s is a project; name one of the objects that `peer get -n %[1]s` lists", project)
	}

	advice := cmp.Or(r.similarProject(ctx, project), "; `peer get namespaces` lists the projects")
	return api.Errorf(api.NotFound, "the project %s has no objects%s", project, advice)
}

// noWorkload returns the error for a name that its namespace lacks. The advice may be empty.
func noWorkload(key api.Key, advice string) error {
	advice = cmp.Or(advice, "; `peer get -n "+key.Namespace+"` lists its objects")
	return api.Errorf(api.NotFound, "the namespace %s has no pod, deployment or job %q%s", key.Namespace, key.Name, advice)
}

// similarProject returns "; did you mean NAME?" for the project with the nearest name, or "".
func (r *Resolver) similarProject(ctx context.Context, name string) string {
	var names []string
	for _, key := range r.allKeys(ctx) {
		if key.Namespace != "" && key.Namespace != name {
			names = append(names, key.Namespace)
		}
	}
	return api.DidYouMean(name, slices.Compact(names))
}
