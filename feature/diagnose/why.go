package diagnose

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// Why has the machines that work for an object run their checks, explains the object, and calls use with the answer, on the core.
// If the new findings involve the object's servers, their machines run their checks too, once.
func (n Inspector) Why(ctx context.Context, key api.Key, use func(*peer.Core, explain.Answer)) error {
	checked, more, err := n.investigate(ctx, key)
	if err != nil {
		return err
	}

	for isFinal := checked.All; ; isFinal = true {
		var further []string
		err := n.Read(ctx, func(c *peer.Core) *api.Error {
			e := n.Explainer(ctx, c, more...)
			if !isFinal {
				further, _ = e.Machines(key)
				further = slices.DeleteFunc(further, func(name string) bool { return slices.Contains(checked.Machines, name) })
			}
			if len(further) > 0 {
				return nil
			}

			a, ok := e.Why(key)
			if !ok {
				return NoSuch(c, key)
			}
			use(c, a)
			return nil
		})
		if err != nil || len(further) == 0 {
			return err
		}
		if err := n.Board.Refresh(ctx, observe.Scope{Machines: further}); err != nil {
			return err
		}
	}
}

// investigate has the machines that work for an object run their checks. It returns those machines, and the findings that the board
// does not keep: those about tunnels and silent machines.
func (n Inspector) investigate(ctx context.Context, key api.Key) (scope observe.Scope, more []finding.Finding, err error) {
	scope.About = key
	var silent []peer.MemberInfo
	isMachine := false
	err = n.Read(ctx, func(c *peer.Core) *api.Error {
		scope.Machines, scope.All = n.Explainer(ctx, c).Machines(key)
		isMachine = c.Catalog().Table(key.Kind).IsMachine
		silent = slices.DeleteFunc(slices.Clone(c.Members()), func(m peer.MemberInfo) bool { return m.Alive })
		return nil
	})
	if err != nil {
		return scope, nil, err
	}

	dead := make(chan []finding.Finding, 1)
	concerned := slices.DeleteFunc(slices.Clone(silent), func(m peer.MemberInfo) bool { return !slices.Contains(scope.Machines, m.Name) })
	go func() { dead <- n.Knocker.Knock(ctx, concerned, knockPatience) }()

	if isMachine {
		more = n.Tunnels.Faults(ctx, key)
	}
	if isMachine || (len(silent) > 0 && !scope.All) {
		err = n.Board.Synchronize(ctx)
	}
	if err == nil {
		err = n.Board.Refresh(ctx, scope)
	}
	return scope, append(more, <-dead...), err
}
