package main

import (
	"context"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
)

// catalog returns all kinds that the peer knows. It is called only when the built-in kinds aren't enough.
func (c *cli) catalog(ctx context.Context) (*api.Catalog, error) {
	if c.kinds != nil {
		return c.kinds, nil
	}
	all, err := c.peer().Catalog(ctx)
	c.kinds = all
	return all, err
}

// known returns all kinds that the peer knows, or the built-in kinds if no peer answers.
func (c *cli) known(ctx context.Context) *api.Catalog {
	if all, err := c.catalog(ctx); err == nil {
		return all
	}
	return kinds.Catalog()
}

// kind finds a kind by its name or plural.
func (c *cli) kind(ctx context.Context, word string) (api.Table, bool) {
	if k, ok := kinds.Catalog().KindByName(word); ok || api.CustomKind(word) == "" {
		return k, ok
	}
	all, err := c.catalog(ctx)
	if err != nil {
		return api.Table{}, false
	}
	return all.KindByName(word)
}

// parseKey parses the key of an object of any kind. It also accepts other systems' words for kinds. Without a kind, it is a
// pod, deployment or job.
func (c *cli) parseKey(ctx context.Context, s string) (api.Key, error) {
	key, err := kinds.Catalog().ParseKey(s)
	if err == nil {
		if strings.Contains(s, "/") {
			return key, nil
		}
		key, ok := c.workload(ctx, key)
		if !ok {
			c.hintAtNamesakes(ctx, key)
		}
		return key, nil
	}
	all := c.known(ctx)
	word, rest, _ := strings.Cut(s, "/")
	if _, known := all.KindByName(word); known {
		return all.ParseKey(s)
	}
	if k, ok, _ := all.Counterpart(word); ok {
		return all.ParseKey(k.Name + "/" + rest)
	}
	if key, err := all.ParseKey("pod/" + s); err == nil {
		if key, ok := c.workload(ctx, key); ok {
			return key, nil
		}
	}
	return all.ParseKey(s)
}

// workload returns the pod, deployment or job that has the namespace and name of the key, if one exists.
func (c *cli) workload(ctx context.Context, key api.Key) (api.Key, bool) {
	name, _, _ := strings.Cut(key.Name, "@")
	for _, kind := range []string{"Pod", "Deployment", "Job"} {
		if _, err := c.getOne(ctx, &apiv1.Key{Kind: kind, Namespace: key.Namespace, Name: name}); err == nil {
			key.Kind = kind
			return key, true
		}
	}
	return key, false
}

// hintAtNamesakes names the objects of other namespaces that have the name of a key.
func (c *cli) hintAtNamesakes(ctx context.Context, key api.Key) {
	got, _ := c.peer().Get(ctx, &apiv1.GetRequest{Name: key.Name}) // there may be none
	for _, o := range got.GetObjects() {
		if other := client.KeyOf(o.GetKey()); other.Namespace != key.Namespace && other.Namespace != "" {
			c.say("note: another namespace has %s", other)
		}
	}
}

// knowing loads the catalog if the list contains custom kinds.
func (c *cli) knowing(ctx context.Context, list []*apiv1.Object) {
	for _, o := range list {
		if _, builtin := kinds.Catalog().KindByName(o.GetKey().GetKind()); !builtin {
			_, _ = c.catalog(ctx) // without it, the table has only the common columns
			return
		}
	}
}
