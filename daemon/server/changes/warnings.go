package changes

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
)

// sizesWithin bounds the wait for the sizes of volumes, since a warning must not hold up the write.
const sizesWithin = rpc.ConnectTime + time.Second

// Warnings describes the surprises in edits that have not been written yet. It hands inCore a function to run in the core. The core
// can't wait for other machines, so if a kind asks how much data there is, that function returns false, and inCore is called a
// second time, with the answer.
func (w Writer) Warnings(ctx context.Context, edits []peer.Edit, inCore func(look func(*peer.Core) bool) error) ([]string, error) {
	var (
		list    []string
		sizes   map[api.Key]int64 // nil until they are fetched
		lacking bool
	)
	look := func(c *peer.Core) bool {
		lacking = false
		list = admit.Warnings(auth.CallerOf(ctx).Readable(c.Cluster(nil)), edits, func(key api.Key) (int64, bool) {
			used, known := sizes[key]
			lacking = sizes == nil
			return used, known
		}, w.Warn)
		return !lacking
	}

	err := inCore(look)
	if err == nil && lacking {
		sizes = w.volumeSizes(ctx)
		err = inCore(look)
	}
	if err != nil {
		return nil, err
	}
	return list, nil
}

// volumeSizes returns the bytes in each volume whose machine answers in time.
func (w Writer) volumeSizes(ctx context.Context) map[api.Key]int64 {
	ctx, cancel := context.WithTimeout(ctx, sizesWithin)
	defer cancel()

	sizes := map[api.Key]int64{}
	got, _ := w.Volumes(ctx, &apiv1.VolumesRequest{}) // without it, one warning is left out
	for _, d := range got.GetData() {
		if d.GetRole() == string(record.Home) {
			sizes[rpc.KeyOf(d.GetKey())] = d.GetUsed()
		}
	}
	return sizes
}

// DescribeMoves says which volumes an edit moves, and how much data that is.
func (w Writer) DescribeMoves(ctx context.Context, moves []peer.Move) (list []string) {
	if len(moves) == 0 {
		return nil
	}

	req := &apiv1.VolumesRequest{}
	for _, m := range moves {
		req.CountIn = append(req.CountIn, m.Volume.Namespace)
	}
	got, _ := w.Volumes(ctx, req) // without it, the sizes are left out
	for _, m := range moves {
		text := fmt.Sprintf("%s moves from %s to %s", m.Volume, m.From, m.To)
		risk := ""
		for _, d := range got.GetData() {
			switch {
			case rpc.KeyOf(d.GetKey()) != m.Volume:
			case d.GetRole() == string(record.Home):
				text += fmt.Sprintf(" with %dMi", (d.GetUsed()+1<<20-1)>>20)
			case d.GetSync() == host.SyncInSync && d.GetMachine() != m.To:
				risk = fmt.Sprintf("; it has no copy in sync until %s has caught up", m.To)
			}
		}
		text += "; its pods stop only for the last changes" + risk
		if m.Blocked != "" {
			text = fmt.Sprintf("%s stays on %s: %s", m.Volume, m.From, m.Blocked)
		}
		list = append(list, text)
	}
	return list
}
