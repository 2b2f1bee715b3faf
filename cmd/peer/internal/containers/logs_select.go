package containers

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/selector"
)

// run finds out whose output the arguments ask for, and prints it.
func (r *logReader) run(ctx context.Context, args []string) (err error) {
	if r.c.Keys.IsTokenProject(args) {
		return r.printNamespace(ctx, args[0])
	}
	if project, ok := r.c.Keys.NamedProject(ctx, args); ok {
		if err := r.c.Keys.CheckProject(project); err != nil {
			return err
		}
		return r.printNamespace(ctx, project)
	}
	if namespace := r.c.Keys.Namespace(); len(args) == 0 && namespace != "" {
		return r.printNamespace(ctx, namespace)
	}
	if len(args) == 0 {
		return r.printLabeled(ctx)
	}

	keys, merged := r.c.Keys, r.req.GetAll() || len(r.req.GetLabels()) > 0
	args = keys.OrOnlyApp(ctx, args)
	if merged {
		r.req.Key, err = keys.OneWorkload(ctx, args, &r.req.Container)
	} else {
		r.req.Key, err = keys.OnePod(ctx, args, &r.req.Container, ", and --all shows all")
	}

	switch {
	case err != nil:
	case selector.Is(client.KeyOf(r.req.GetKey())):
		return r.printNamespace(ctx, r.req.GetKey().GetName())
	case merged:
		r.chooseContainer(ctx)
		err = r.printMerged(ctx, true)
	default:
		err = r.printOne(ctx)
	}
	if !client.Is(err, api.NotFound) && !client.Is(err, api.Forbidden) { // a project's user may not read the namespace default
		return err
	}

	if client.Is(err, api.NotFound) && r.findEnded(ctx, args) {
		if !merged {
			r.c.Term.Say("%s is not running; this is its output from before", client.KeyOf(r.req.GetKey()))
		}
		return r.printMerged(ctx, merged)
	}
	if project, ok := keys.Project(ctx, args); ok {
		return r.printNamespace(ctx, project)
	}
	return keys.WithSuggestion(ctx, r.req.GetKey(), err)
}

// printLabeled prints the pods with the labels, in whichever namespace the user sees them.
func (r *logReader) printLabeled(ctx context.Context) error {
	got, err := r.c.Conn.Peer().Get(ctx, &apiv1.GetRequest{Kind: "Pod"})
	if err != nil {
		return err
	}

	var found []string
	for _, o := range got.GetObjects() {
		pod := logs.PodOf(client.KeyOf(o.GetKey()), o.GetFields())
		q := logs.Query{Key: api.Key{Namespace: pod.Namespace}, Labels: r.req.GetLabels()}
		if q.Selects(pod) && !slices.Contains(found, pod.Namespace) {
			found = append(found, pod.Namespace)
		}
	}
	slices.Sort(found)

	if len(found) > 1 {
		return fmt.Errorf("the namespaces %s have pods with these labels, and a stream covers one; add it, as in namespace/%s",
			strings.Join(found, ", "), found[0])
	}
	if len(found) == 1 {
		return r.printNamespace(ctx, found[0])
	}

	err = r.printNamespace(ctx, api.DefaultNamespace) // its pods may have ended, or start later
	if client.Is(err, api.NotFound) || connect.CodeOf(err) == connect.CodePermissionDenied {
		return api.Errorf(api.NotFound, "no pod has these labels; for pods that have ended, add their namespace, as in namespace/shop")
	}
	return err
}

func (r *logReader) printNamespace(ctx context.Context, name string) error {
	r.req.Key = &apiv1.Key{Namespace: name}
	if r.req.GetContainer() == "*" {
		r.req.Container = ""
	}
	return r.printMerged(ctx, true)
}

// chooseContainer selects the main container of a workload that has one, beside its sidecars and init containers.
func (r *logReader) chooseContainer(ctx context.Context) {
	switch r.req.GetContainer() {
	case "*":
		r.req.Container = ""
	case "":
		r.req.Container = logs.MainContainer(r.object(ctx).GetFields())
	}
}

// findEnded reports whether a machine still has output of a workload that is stopped or deleted, and then selects that workload.
// For a deleted one, a machine that does not answer counts too.
func (r *logReader) findEnded(ctx context.Context, args []string) bool {
	probe := proto.CloneOf(r.req)
	probe.All, probe.Follow, probe.Tail, probe.Grep, probe.Previous = true, false, 1, "", false
	probe.SinceMs, probe.UntilMs = 0, 0

	o := r.object(ctx)
	if !r.req.GetAll() && probe.GetContainer() == "" && needsContainer(o) {
		return false // the pod may be running, and the error says to name a container
	}
	if key, ok := r.c.Keys.WithoutKind(ctx, args); ok && o == nil {
		if deleted, ok := r.c.Keys.DeletedWorkload(ctx, key); ok {
			probe.Key = client.KeyTo(deleted)
		}
	}
	if probe.GetKey() == nil {
		return false
	}

	found, incomplete := false, false
	_ = r.receive(ctx, probe, func(l *apiv1.LogLine) { // the first error stands
		isNotice := l.GetStream() == logs.StreamNotice
		found, incomplete = found || !isNotice, incomplete || isNotice
	})
	found = found || (incomplete && o == nil && !r.c.Keys.NeverExisted(ctx, probe.GetKey()))
	if found {
		r.req.Key = probe.GetKey()
	}
	return found
}

// needsContainer reports whether the peer refuses to read an object because the request must name one of its containers.
func needsContainer(o *apiv1.Object) bool {
	status := api.Fields(o.GetStatus())
	isPlaced := kinds.Catalog().Table(o.GetKey().GetKind()).HasContainers && status.String("status.machine") != ""
	return isPlaced && logs.DefaultContainer(o.GetFields(), status) == ""
}

// object returns the selected object, or nil if it is missing or can't be read.
func (r *logReader) object(ctx context.Context) *apiv1.Object {
	if r.req.GetKey() == nil {
		return nil
	}
	o, _ := r.c.Conn.GetOne(ctx, r.req.GetKey()) // the request for its logs reports the error
	return o
}
