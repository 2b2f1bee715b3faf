package volumes

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/feature/volumes/restic"
	"starling.dev/starling/kinds/volume"
)

// prune deletes the backups that the volume's policy would have deleted a day ago. So neither a new policy nor a burst of new backups
// removes one at once.
func (k Known) prune(ctx context.Context, repo restic.Repository, tags string, keep map[string]int64) error {
	if k.KeepIsNew || len(keep) == 0 {
		return nil
	}
	all, err := repo.Snapshots(ctx)
	if err != nil {
		return err
	}

	var times []time.Time
	for _, b := range all {
		if k.Owns(b) {
			times = append(times, b.Time)
		}
	}
	return repo.Forget(ctx, tags, besideRecent(keep, times, time.Now().Add(-volume.Kept)))
}

// besideRecent raises the numbers of a policy by the periods that only backups after a time have filled. times is sorted.
func besideRecent(keep map[string]int64, times []time.Time, since time.Time) map[string]int64 {
	raised := map[string]int64{}
	for period, n := range keep {
		for i, t := range times {
			beginsPeriod := i == 0 || periodOf(period, t) != periodOf(period, times[i-1])
			if beginsPeriod && t.After(since) {
				n++
			}
		}
		raised[period] = n
	}
	return raised
}

// periodOf names the period of a kind in which a time lies, as restic divides them.
func periodOf(kind string, t time.Time) string {
	switch kind {
	case "hourly":
		return t.Format("2006-01-02 15")
	case "daily":
		return t.Format(time.DateOnly)
	case "weekly":
		return fmt.Sprint(t.ISOWeek())
	case "monthly":
		return t.Format("2006-01")
	case "yearly":
		return t.Format("2006")
	}
	return t.String()
}
