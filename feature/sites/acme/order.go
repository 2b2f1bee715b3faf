package acme

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mholt/acmez/v3"
	protocol "github.com/mholt/acmez/v3/acme"
)

// ordering is one attempt to get a certificate. It speaks the protocol step by step, since the library's own client gives up at
// the first host that fails.
type ordering struct {
	client    *protocol.Client
	authority *authority
	account   protocol.Account
	solver    solver
	plan      plan

	failed   map[string]error // by host
	leftover error            // of the first proof that could not be removed
	limit    time.Duration    // the longest Retry-After for a host in failed
}

// The authority has validationTime for all hosts of an order, and then lateTime for each. Some retry a failing host for hours.
const (
	validationTime = 90 * time.Second
	lateTime       = 5 * time.Second
)

// run returns a certificate with its chain and its key, and the hosts that it covers. A failed host spoils its order, so the
// others get a new one. The result is empty if the plan does not accept a certificate for only those.
func (o *ordering) run(ctx context.Context) (pair string, hosts []string, err error) {
	for {
		known := len(o.failed)
		hosts = names(o.remaining())
		order, err := o.open(ctx, hosts)
		switch {
		case err == nil:
			err = o.authorize(ctx, order, hosts)
		case isProblem(err, protocol.ProblemTypeRejectedIdentifier):
			err = o.findRejected(ctx, hosts, err)
		case isProblem(err, protocol.ProblemTypeRateLimited):
			err = o.findLimited(ctx, hosts, err)
		}

		switch {
		case err != nil:
			return "", nil, err
		case len(o.failed) == known:
			pair, err = o.finalize(ctx, order, hosts)
			return pair, hosts, err
		case len(o.remaining()) == 0:
			return "", nil, o.worstFailure()
		case !o.plan.accepts(o.remaining()):
			return "", nil, nil
		}
	}
}

// remaining returns the hosts of the spec that have not failed. Those below a failed wildcard are among them.
func (o *ordering) remaining() []string {
	return filter(o.plan.hosts, func(h string) bool { return o.failed[h] == nil })
}

func isProblem(err error, kind string) bool {
	problem, ok := errors.AsType[protocol.Problem](err)
	return ok && problem.Type == kind
}

// worstFailure returns the failure of one host. It prefers a refusal by the authority, which calls for the longer backoff.
func (o *ordering) worstFailure() error {
	for _, h := range o.plan.hosts {
		if _, refused := errors.AsType[protocol.Problem](o.failed[h]); refused {
			return o.failed[h]
		}
	}
	return o.failed[o.plan.hosts[0]]
}

func orderFor(hosts ...string) (order protocol.Order) {
	for _, h := range hosts {
		order.Identifiers = append(order.Identifiers, protocol.Identifier{Type: "dns", Value: h})
	}
	return order
}

// open creates an order. If the authority does not take it as the successor of the old certificate, it gets a plain one.
func (o *ordering) open(ctx context.Context, hosts []string) (protocol.Order, error) {
	if successor := orderFor(hosts...); o.succeeds(ctx, hosts) {
		successor.Replaces, _ = protocol.ARIUniqueIdentifier(o.plan.old.leaf) // without it, the order is a plain one
		order, err := o.client.NewOrder(ctx, o.account, successor)
		if _, refused := errors.AsType[protocol.Problem](err); !refused || o.authority.wait.Load() > 0 {
			return order, err
		}
	}
	return o.client.NewOrder(ctx, o.account, orderFor(hosts...))
}

// succeeds reports whether an order may name the old certificate as the one that it replaces (RFC 9773, section 5).
func (o *ordering) succeeds(ctx context.Context, hosts []string) bool {
	old := o.plan.old
	if old.leaf == nil || o.plan.moved || (old.account != "" && old.account != o.account.Location) {
		return false
	}

	directory, err := o.client.GetDirectory(ctx)
	shared := slices.ContainsFunc(hosts, func(h string) bool { return slices.Contains(old.leaf.DNSNames, h) })
	return err == nil && directory.RenewalInfo != "" && shared
}

// authorize has the authority validate the hosts of an order, and marks those that fail. An error concerns the whole order.
func (o *ordering) authorize(ctx context.Context, order protocol.Order, hosts []string) error {
	pending, challenges, err := o.challenges(ctx, order, hosts)
	if err != nil || len(pending) == 0 {
		return err
	}

	defer func() { o.leftover = cmp.Or(o.leftover, o.solver.cleanUp(ctx)) }()
	failed, err := o.solver.present(ctx, challenges)
	if err != nil {
		return err
	}

	var started []protocol.Authorization
	for i, authz := range pending {
		if failed[i] != nil {
			o.failed[authz.IdentifierValue()] = failed[i]
			continue
		}
		started = append(started, authz)
		if challenges[i].Status != protocol.StatusPending {
			continue // an earlier attempt has started it
		}
		if _, err := o.client.InitiateChallenge(ctx, o.account, challenges[i]); err != nil {
			return err
		}
	}
	return o.await(ctx, started)
}

// challenges returns the authorizations of an order that need a proof, and the solver's challenge for each. It refuses other
// names than hosts: a user who chooses the authority must not get records at other names.
func (o *ordering) challenges(
	ctx context.Context, order protocol.Order, hosts []string,
) (pending []protocol.Authorization, challenges []protocol.Challenge, _ error) {
	for _, url := range order.Authorizations {
		authz, err := o.client.GetAuthorization(ctx, o.account, url)
		if err != nil {
			return nil, nil, err
		}

		i := slices.IndexFunc(authz.Challenges, func(c protocol.Challenge) bool { return c.Type == o.solver.challengeType() })
		switch {
		case authz.Status == protocol.StatusValid:
		case !slices.Contains(hosts, authz.IdentifierValue()):
			return nil, nil, fmt.Errorf("the authority asks for a proof of %.255q, which is not in the order", authz.IdentifierValue())
		case i < 0:
			o.failed[authz.IdentifierValue()] = fmt.Errorf("the authority offers no challenge of type %s", o.solver.challengeType())
		default:
			pending, challenges = append(pending, authz), append(challenges, authz.Challenges[i])
		}
	}
	return pending, challenges, nil
}

// await waits for the authority's verdict on each host.
func (o *ordering) await(ctx context.Context, started []protocol.Authorization) error {
	deadline := time.Now().Add(validationTime)
	for _, authz := range started {
		limited, cancel := context.WithTimeout(ctx, max(time.Until(deadline), lateTime))
		last, err := o.client.PollAuthorization(limited, o.account, authz)
		late := limited.Err() != nil && ctx.Err() == nil
		cancel()

		switch {
		case err == nil:
			continue
		case last.Status != protocol.StatusPending:
			o.failed[authz.IdentifierValue()] = err
		case late:
			o.failed[authz.IdentifierValue()] = undecided(last)
		default:
			return err
		}
		o.authority.spent = true
	}
	return nil
}

// undecided returns the failure of a host on which the authority has reached no verdict in time.
func undecided(authz protocol.Authorization) error {
	for _, c := range authz.Challenges {
		if c.Error != nil {
			return *c.Error
		}
	}
	return fmt.Errorf("the authority has not validated %s within %v", authz.IdentifierValue(), validationTime)
}

// finalize returns the certificate of an order whose hosts are valid, with its chain and a new key.
func (o *ordering) finalize(ctx context.Context, order protocol.Order, hosts []string) (string, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", err
	}
	csr, err := acmez.NewCSR(key, hosts)
	if err != nil {
		return "", err
	}

	o.authority.spent = true
	if order, err = o.client.FinalizeOrder(ctx, o.account, order, csr.Raw); err != nil {
		return "", err
	}
	chains, err := o.client.GetCertificateChain(ctx, o.account, order.Certificate)
	if err != nil {
		return "", fmt.Errorf("download %s: %w", order.Certificate, err)
	}

	raw, err := x509.MarshalPKCS8PrivateKey(key)
	return fmt.Sprintf("%s\n%s", chains[0].ChainPEM, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: raw})), err
}
