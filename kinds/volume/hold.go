package volume

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// This file has the steps that keep the data on its home.

func leased(f api.Fields) bool { return fields.VolumeSpec(f).OnLoss() == lossFailover }

// Lease reports whether the step hold needs the volume's lease, and the last fencing number that it knows.
// Turning failover off needs the lease too, since the volume may have failed over already.
func Lease(reads api.Fields) (needed bool, known uint64) {
	c := codec.Decode[newestClaim](reads).Claim
	return leased(reads) || c.Leased, uint64(c.Fence)
}

// MaxLoss returns how old the copy of a volume with these fields may be for a failover.
func MaxLoss(f api.Fields) time.Duration {
	return 2*Every(f) + 15*time.Minute
}

func hold(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r := codec.Decode[holdReads](in.Fields)
	args := host.Hold{Machine: in.Machine, From: r.Next.From, Silent: r.Silent, MaxLoss: MaxLoss(in.Fields), LastCopy: r.Next.FromLastCopy}
	if needed, _ := Lease(in.Fields); needed {
		l, err := h.Leases().Await(ctx, in.ID)
		if err != nil {
			return nil, err
		}
		if r.OnLoss == lossFailover {
			args.Fence = int64(l.Fence)
		}
	}

	v := r.volume(in)
	if r.Next.KeepSync {
		v.Sync = v.Claim.Sync
	}
	c, err := h.Volumes().Hold(ctx, v, args)
	if err != nil {
		return unreportedClaim(in.Machine, v.Claim, c, err), noteConversion(r.Claim.Generation, err)
	}
	return codec.Encode(holdStatus{claimsStatus: claimOn(in.Machine, c), Generation: codec.Some(c.Generation)}), nil
}

func release(ctx context.Context, h host.Host, in lifecycle.Inputs) error {
	return h.Volumes().Close(ctx, in.Key, in.ID)
}

func limit(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	return nil, h.Volumes().Limit(ctx, codec.Decode[dataReads](in.Fields).volume(in))
}
