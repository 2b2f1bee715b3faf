package command

import (
	"context"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose"
)

// OrHost replaces the name of a Compose service that runs in the pod of another with that of their deployment, and says so. It
// returns other arguments unchanged. Commands that change an object must not use it.
func (r *Resolver) OrHost(ctx context.Context, args []string) []string {
	host, container := r.hostOf(ctx, args)
	if container == "" {
		return args
	}
	r.term.Say("note: %s shares its pod with other services; this is %s", args[0], host)
	return []string{FullName(host)}
}

// OrNamesake is like OrHost. It also replaces a bare name that no workload has had with that of the only object of this name.
// An app stands for the other objects of its name and namespace, such as its site.
func (r *Resolver) OrNamesake(ctx context.Context, args []string) []string {
	args = r.OrHost(ctx, args)
	if key, ok := r.namesake(ctx, args); ok {
		return r.standIn(key)
	}
	return args
}

// OrOnlyApp replaces a bare name that means nothing else with that of the only app of this name, in any project.
func (r *Resolver) OrOnlyApp(ctx context.Context, args []string) []string {
	key, ok := r.namesake(ctx, args)
	if !ok || !slices.Contains(WorkloadKinds, key.Kind) {
		return args
	}
	_, container := r.hostOf(ctx, args)
	if _, isProject := r.Project(ctx, args); isProject || container != "" {
		return args
	}
	return r.standIn(key)
}

func (r *Resolver) standIn(key api.Key) []string {
	r.term.Say("note: this is %s", key)
	return []string{FullName(key)}
}

// namesake returns the only object with a bare name that no workload of the chosen namespace has had. It guesses only on a
// terminal, since a script must not take another object for the app that it checks.
func (r *Resolver) namesake(ctx context.Context, args []string) (api.Key, bool) {
	if r.term.Width == 0 {
		return api.Key{}, false
	}

	key, ok := r.WithoutKind(ctx, args)
	if !ok || strings.Contains(args[0], "/") || anyWorkload(ctx, key, r.exists) {
		return api.Key{}, false
	}
	if _, isKind := r.kindOrCounterpart(ctx, key.Name); isKind {
		return api.Key{}, false
	}

	all := r.keysNamed(ctx, fromCompose(key.Name))
	found := slices.DeleteFunc(slices.Clone(all), func(k api.Key) bool {
		isItsApp := func(app api.Key) bool {
			return app.Namespace == k.Namespace && slices.Contains(WorkloadKinds, app.Kind) && !slices.Contains(WorkloadKinds, k.Kind)
		}
		return r.CheckGiven(k) != nil || slices.ContainsFunc(all, isItsApp)
	})
	if len(found) != 1 || anyWorkload(ctx, key, r.hasExisted) {
		return api.Key{}, false
	}
	return found[0], true
}

// hostOf returns the deployment and the container of a Compose service that has no workload of its own. If the arguments name
// something else, the container is "".
func (r *Resolver) hostOf(ctx context.Context, args []string) (host api.Key, container string) {
	service, ok := r.WithoutKind(ctx, args)
	if !ok || anyWorkload(ctx, service, r.exists) {
		return host, ""
	}
	return r.sharedPod(ctx, service)
}

// hosting says where a Compose service runs.
type hosting struct {
	deployment api.Key
	container  string
}

// sharedPod is [compose.SharedPod] for the service with the namespace and name of a key.
func (r *Resolver) sharedPod(ctx context.Context, key api.Key) (host api.Key, container string) {
	service := api.Key{Kind: "Deployment", Namespace: fromCompose(key.Namespace), Name: fromCompose(key.Name)}
	found, ok := r.hosts[service]
	if !ok { // the answer has all deployments of the namespace
		found.deployment, found.container = compose.SharedPod(ctx, r.conn.Peer(), service)
		r.hosts[service] = found
	}
	return found.deployment, found.container
}

// guestError returns the error for a missing workload that is a Compose service in the pod of another, or else nil.
func (r *Resolver) guestError(ctx context.Context, key api.Key) error {
	host, container := r.sharedPod(ctx, key)
	if container == "" {
		return nil
	}
	return api.Errorf(api.NotFound, "the service %s is no object of its own, but runs in %s; name that, or change the Compose file",
		key.Name, host)
}
