package server

import (
	"context"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	"starling.dev/starling/feature/diagnose"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// locate finds a pod's machine, and checks or chooses the container.
func (s *Server) locate(ctx context.Context, key api.Key, container string) (sources.Place, error) {
	var p sources.Place
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		seen, ok := c.See(key)
		if !ok {
			return diagnose.NoSuch(c, key)
		}
		if seen.Kind.Table.Children != "" {
			return api.Errorf(api.NotFound, "%s has no pod at the moment; see `peer why %[1]s`", key)
		} else if !seen.Kind.Table.HasContainers {
			return api.Errorf(api.Invalid, "%s is not a pod, and only pods have containers; list them with `peer get pods -o wide`", key)
		}
		p.PodID = seen.Object.ID
		if p.Machine = seen.Kind.MachineOf(seen.Object); p.Machine == "" {
			return api.Errorf(api.NotFound, "%s has no machine yet; see `peer why %s`", key, key)
		}
		var fault *api.Error
		p.Container, fault = chooseContainer(key, container, seen.Object.Fields, seen.Object.Status())
		return fault
	})
	if err != nil {
		return sources.Place{}, err
	}
	p.Other, err = s.elsewhere(ctx, p.Machine)
	return p, err
}

// enter is like locate, for a caller who gets access to the pod's processes, files or ports.
func (s *Server) enter(ctx context.Context, key api.Key, container string) (sources.Place, error) {
	if err := s.checkReach(ctx, rpc.KeyTo(key)); err != nil {
		return sources.Place{}, err
	}
	return s.locate(ctx, key, container)
}

// anyContainer selects the pod itself, and none of its containers.
const anyContainer = "*"

func chooseContainer(key api.Key, name string, f, status api.Fields) (string, *api.Error) {
	if name == anyContainer {
		return "", nil
	}
	have := f.Keys("spec.containers")
	if usual := logs.DefaultContainer(f, status); name == "" && usual != "" {
		return usual, nil
	}
	if slices.Contains(have, name) {
		return name, nil
	}
	if name == "" {
		return "", api.Errorf(api.NotFound, "%s has several containers; name one with -c: %s", key, strings.Join(have, ", "))
	}
	return "", api.Errorf(api.NotFound, "%s has no container %q; it has %s", key, name, strings.Join(have, ", "))
}
