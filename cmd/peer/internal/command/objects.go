package command

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/compose"
	"starling.dev/starling/kinds"
)

// OneObject parses the arguments of commands that take one object: OBJ, or KIND NAME.
func (r *Resolver) OneObject(ctx context.Context, args []string) (*apiv1.Key, error) {
	return r.oneObject(ctx, args, r.exists)
}

func (r *Resolver) oneObject(ctx context.Context, args []string, counts presence) (*apiv1.Key, error) {
	if len(args) > 1 {
		named := r.WithKind(ctx, args)
		if len(named) > 1 {
			return nil, fmt.Errorf("name one object; %q is read as KIND NAME: %s", strings.Join(args, " "), r.Known(ctx).Unknown(args[0]))
		}
		args = named
	}
	key, err := r.parseKey(ctx, args[0], counts)
	if err != nil {
		return nil, err
	}
	return client.KeyTo(key), nil
}

// OnePod is like OneObject, but for a deployment it returns one of its pods, if possible a ready one. For a Compose
// service that shares a pod, it also chooses the container, unless that is set. The hint ends the note that there are more pods.
func (r *Resolver) OnePod(ctx context.Context, args []string, container *string, hint string) (*apiv1.Key, error) {
	key, err := r.OneWorkload(ctx, args, container)
	if err != nil || kinds.Catalog().Table(key.GetKind()).HasContainers {
		return key, err
	}
	p := r.conn.Peer()
	pod, of, err := client.PodOf(ctx, p, key)
	if err != nil || of == 0 {
		return key, err // the peer says why this is no pod
	}
	if of > 1 {
		r.term.Say("%s has %d pods; this is %s%s", client.KeyOf(key), of, client.KeyOf(pod), hint)
	}
	return pod, nil
}

// OneWorkload is like OneObject, but also chooses the container of a Compose service that shares a deployment.
func (r *Resolver) OneWorkload(ctx context.Context, args []string, container *string) (*apiv1.Key, error) {
	shared, own := r.hostOf(ctx, args)
	if own != "" {
		*container = cmp.Or(*container, own)
		return client.KeyTo(shared), nil
	}

	key, err := r.OneObject(ctx, args)
	if kinds.Catalog().Table(key.GetKind()).Children != "" {
		shared, own = compose.SharedPod(ctx, r.conn.Peer(), client.KeyOf(key))
	}
	if own == "" {
		return key, err
	}
	*container = cmp.Or(*container, own)
	return client.KeyTo(shared), nil
}

// AnyObject is like OneObject, but without arguments its key has no name, which means all objects of [Resolver.Namespace].
func (r *Resolver) AnyObject(ctx context.Context, args []string) (*apiv1.Key, error) {
	if len(args) == 0 {
		return &apiv1.Key{Namespace: r.Namespace()}, nil
	}
	return r.OneObject(ctx, args)
}

// SomeObjects is like AnyObject, but also accepts a kind, which means all objects of that kind.
func (r *Resolver) SomeObjects(ctx context.Context, args []string) (*apiv1.Key, error) {
	if len(args) == 1 {
		k, ok := r.Kind(ctx, args[0])
		if other, isWord, _ := kinds.Catalog().Counterpart(args[0]); !ok && isWord {
			k, ok = other, !r.IsTaken(ctx, args[0])
		}
		if ok {
			return &apiv1.Key{Kind: k.Name, Namespace: r.NamespaceOf(k)}, nil
		}
	}
	return r.AnyObject(ctx, args)
}

// IsTaken reports whether a kind or a workload has a name. They take precedence over the words of other systems.
func (r *Resolver) IsTaken(ctx context.Context, name string) bool {
	_, isKind := r.Kind(ctx, name)
	return isKind || anyWorkload(ctx, api.Key{Namespace: r.NamespaceOfNames(), Name: name}, r.exists)
}

// WithKind converts KIND NAME..., as other tools write it, to KIND/NAME.... It returns any other arguments unchanged.
func (r *Resolver) WithKind(ctx context.Context, args []string) []string {
	if len(args) < 2 || strings.Contains(args[0], "/") {
		return args
	}
	k, ok := r.kindOrCounterpart(ctx, args[0])
	if !ok {
		return args
	}
	var named []string
	for _, name := range args[1:] {
		word, _, full := strings.Cut(name, "/")
		if _, ok := r.Kind(ctx, word); full && ok {
			return args
		}
		named = append(named, r.qualify(k, name))
	}
	return named
}

// ObjectArgs checks that a command gets between least and most objects. A most of -1 means no limit. A single
// object may take two words, KIND NAME.
func ObjectArgs(least, most int) cobra.PositionalArgs {
	if most == 1 {
		most = 2
	}
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < least:
			return fmt.Errorf("name the object: %s", cmd.UseLine())
		case most >= 0 && len(args) > most:
			return fmt.Errorf("unexpected argument %q: %s", args[most], cmd.UseLine())
		}
		return nil
	}
}

// ExactArgs accepts n arguments, and otherwise says what to name.
func ExactArgs(n int, what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != n {
			return fmt.Errorf("name %s: %s", what, cmd.UseLine())
		}
		return nil
	}
}

// AcceptKindAndName lets a command whose first argument is an object take KIND NAME, if it would otherwise refuse its arguments.
func (r *Resolver) AcceptKindAndName(cmd *cobra.Command) {
	check, run := cmd.Args, cmd.RunE
	join := func(args []string) []string {
		if len(args) < 2 || check(cmd, args) == nil {
			return args
		}
		return slices.Concat(r.WithKind(cmd.Context(), args[:2]), args[2:])
	}

	cmd.Args = func(cmd *cobra.Command, args []string) error { return check(cmd, join(args)) }
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return run(cmd, join(args)) }
}
