package inspect

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/peer"
)

// Investigate has the machines that work for an object run their checks. It returns the findings that the board does not keep: those
// about tunnels and silent machines.
func (n Inspector) Investigate(ctx context.Context, key api.Key) ([]finding.Finding, error) {
	scope := observe.Scope{About: key}
	var silent []peer.MemberInfo
	isMachine := false
	err := n.Read(ctx, func(c *peer.Core) *api.Error {
		scope.Machines, scope.All = n.Explainer(ctx, c).Machines(key)
		isMachine = c.Catalog().Table(key.Kind).IsMachine
		silent = slices.DeleteFunc(slices.Clone(c.Members()), func(m peer.MemberInfo) bool { return m.Alive })
		return nil
	})
	if err != nil {
		return nil, err
	}

	dead := make(chan []finding.Finding, 1)
	concerned := slices.DeleteFunc(slices.Clone(silent), func(m peer.MemberInfo) bool { return !slices.Contains(scope.Machines, m.Name) })
	go func() { dead <- n.Knocker.Knock(ctx, concerned, knockPatience) }()

	var tunnels []finding.Finding
	if isMachine {
		tunnels = n.Tunnels.Faults(ctx, key)
	}
	if isMachine || (len(silent) > 0 && !scope.All) {
		err = n.Board.Synchronize(ctx)
	}
	if err == nil {
		err = n.refreshFor(ctx, key, scope)
	}
	if err != nil {
		return nil, err
	}

	return append(tunnels, <-dead...), nil
}

// refreshFor runs the checks of the machines in a scope. If their findings involve the servers of an object, those machines follow.
func (n Inspector) refreshFor(ctx context.Context, key api.Key, scope observe.Scope) error {
	if err := n.Board.Refresh(ctx, scope); err != nil || scope.All {
		return err
	}

	var further []string
	err := n.Read(ctx, func(c *peer.Core) *api.Error {
		further, _ = n.Explainer(ctx, c).Machines(key)
		return nil
	})
	further = slices.DeleteFunc(further, func(name string) bool { return slices.Contains(scope.Machines, name) })
	if err != nil || len(further) == 0 {
		return err
	}
	return n.Board.Refresh(ctx, observe.Scope{Machines: further})
}
