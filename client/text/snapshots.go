package text

import (
	"fmt"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/past"
)

const (
	// diskSpeed is the assumed speed of a copy, in bytes per second.
	diskSpeed = 100 << 20
	// slowCopy is the duration from which a copy is worth a mention.
	slowCopy = 10 * time.Second
)

// Snapshots describes planned snapshots, one on each line.
func Snapshots(list []*apiv1.VolumeSnapshot) string {
	var b strings.Builder
	for _, s := range list {
		fmt.Fprintf(&b, "snapshot of %s on %s: ", client.KeyOf(s.GetKey()), s.GetMachine())
		switch took := time.Duration(s.GetCopied()/diskSpeed) * time.Second; {
		case s.GetProblem() != "":
			fmt.Fprintf(&b, "it would fail: %s", s.GetProblem())
		case s.GetKind() == string(past.Timed):
			b.WriteString("in its history")
		case took >= slowCopy:
			fmt.Fprintf(&b, "slow; copying %s takes %s at %s/s, while the pods run", size(s.GetCopied()), Took(took), size(diskSpeed))
		case s.GetUsed() < 1024:
			fmt.Fprintf(&b, "%d bytes", s.GetUsed())
		default:
			b.WriteString(size(s.GetUsed()))
		}
		if s.GetEvicts() != "" && s.GetProblem() == "" {
			fmt.Fprintf(&b, "; it replaces the oldest, %s/%s", s.GetMachine(), s.GetEvicts())
		}
		b.WriteString("\n")
	}
	return b.String()
}

// Restore describes a planned rollback with data.
func (s Style) Restore(r *apiv1.RollbackWithDataResponse) string {
	var b strings.Builder
	fmt.Fprintf(&b, "This returns to the state before change set %s:\n", r.GetChangeSet())
	for _, o := range r.GetSpecs() {
		if o.GetResult() == "deleted" {
			fmt.Fprintf(&b, "  %s is deleted\n", client.KeyOf(o.GetKey()))
		} else {
			fmt.Fprintf(&b, "  %s gets the spec of revision %s\n", client.KeyOf(o.GetKey()), o.GetRev())
		}
	}
	for _, data := range r.GetSnapshots() {
		fmt.Fprintf(&b, "  %s continues from %s/%s; %s of writes are set aside, from %s on\n",
			client.KeyOf(data.GetKey()), data.GetMachine(), data.GetName(), minutes(r.GetNowMs()-data.GetTimeMs()),
			time.UnixMilli(data.GetTimeMs()).Format(past.Layout))
	}
	if len(r.GetHalted()) > 0 {
		fmt.Fprintf(&b, "The pods of %s stop meanwhile.\n", keyList(r.GetHalted()))
	}
	return b.String()
}

// minutes rounds milliseconds up.
func minutes(ms int64) string {
	n := max((ms+59_999)/60_000, 1)
	switch {
	case n == 1:
		return "up to 60 seconds"
	case n < 120:
		return fmt.Sprintf("%d minutes", n)
	}
	return fmt.Sprintf("%d minutes (%.1f hours)", n, float64(n)/60)
}

func keyList(keys []*apiv1.Key) string {
	var names []string
	for _, key := range keys {
		names = append(names, client.KeyOf(key).String())
	}
	return strings.Join(names, ", ")
}
