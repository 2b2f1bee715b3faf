package acme

import (
	"context"
	"errors"
	"slices"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"
)

// This file finds the hosts because of which an authority refuses to open an order.

// findRejected marks at least one host for whose name the authority has refused an order, or else returns that refusal. Unless the
// refusal lists them, it opens an order for each host: first for those that failed before, then for those without a certificate.
func (o *ordering) findRejected(ctx context.Context, hosts []string, refusal error) error {
	known := len(o.failed)
	problem, _ := errors.AsType[protocol.Problem](refusal)
	for _, part := range problem.Subproblems {
		if slices.Contains(hosts, part.Identifier.Value) {
			o.failed[part.Identifier.Value] = part.Problem
		}
	}
	if len(o.failed) > known {
		return nil
	}
	if len(hosts) == 1 {
		o.failed[hosts[0]] = refusal // it may be a wildcard with hosts below it
		return nil
	}

	added := func(h string) bool { return o.plan.missing(h) && !o.plan.failedBefore(h) }
	for _, group := range []func(string) bool{o.plan.failedBefore, added, o.plan.healthy} {
		if err := o.probe(ctx, filter(hosts, group), protocol.ProblemTypeRejectedIdentifier); err != nil || len(o.failed) > known {
			return err
		}
	}
	return refusal
}

// findLimited marks at least one host that has hit a rate limit, or else returns an error. It suspects the hosts that failed before
// or have no certificate. Retry-After may concern only those, so it opens one order for the healthy hosts. If the authority refuses
// that too, the limit concerns the account, and no request follows.
func (o *ordering) findLimited(ctx context.Context, hosts []string, refusal error) error {
	suspects := slices.DeleteFunc(slices.Clone(hosts), o.plan.healthy)
	healthy := names(filter(o.remaining(), o.plan.healthy))
	if len(suspects) == 0 || len(healthy) == 0 {
		return refusal
	}

	o.confineWait()
	if _, err := o.client.NewOrder(ctx, o.account, orderFor(healthy...)); err != nil {
		return err
	}

	if known := len(o.failed); len(suspects) > 1 {
		if err := o.probe(ctx, suspects, protocol.ProblemTypeRateLimited); err != nil || len(o.failed) > known {
			return err
		}
	}
	for _, h := range suspects { // there is only one, or the limit concerns them together
		o.failed[h] = refusal
	}
	return nil
}

// probe opens an order for each host, and marks those that the authority refuses with this type of problem.
func (o *ordering) probe(ctx context.Context, hosts []string, problem string) error {
	for _, h := range hosts {
		_, err := o.client.NewOrder(ctx, o.account, orderFor(h))
		if isProblem(err, problem) {
			o.failed[h] = err
			o.confineWait()
		} else if err != nil {
			return err
		}
	}
	return nil
}

// confineWait applies the last Retry-After to the failed hosts only, and lets requests for the others pass.
func (o *ordering) confineWait() {
	o.limit = max(o.limit, time.Duration(o.authority.wait.Swap(0)))
}
