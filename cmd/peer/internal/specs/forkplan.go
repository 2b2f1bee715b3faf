package specs

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/past"
	"starling.dev/starling/kinds/project/fork"
)

// forkPlan describes the effects of a request for a fork.
func forkPlan(req *apiv1.ForkRequest, plan *apiv1.ForkResponse) string {
	f, _ := fork.Read(req.GetName(), plan.GetSettings())
	var b strings.Builder
	switch {
	case req.GetLift() && !plan.GetExisted():
		fmt.Fprintf(&b, "%s was a fork of %s, and its name becomes free\n", f.Name, f.Source)
	case req.GetLift():
		fmt.Fprintf(&b, "%s loses its fence, and no longer expires; its pods restart, with the secrets of %s, and specs that name %[2]s "+
			"go there again\n", f.Name, f.Source)
	case !plan.GetExisted():
		fmt.Fprintf(&b, "%s is a new fork of %s\n", f.Name, f.Source)
	case req.GetRefresh():
		fmt.Fprintf(&b, "%s gets new data, and keeps its specs and secrets; its pods stop meanwhile\n", f.Name)
	default:
		fmt.Fprintf(&b, "%s exists, and keeps its specs and its data; --refresh replaces the data\n", f.Name)
	}

	lines := func(label string, texts ...string) {
		for _, text := range texts {
			fmt.Fprintf(&b, "  %-8s %s\n", label, text)
			label = ""
		}
	}
	if req.GetLift() {
		lines("changes", plan.GetNotes()...)
		return b.String()
	}

	lines("objects", countKinds(plan.GetObjects())...)
	for _, v := range plan.GetVolumes() {
		lines("data", describeCopy(v))
	}
	lines("fence", f.DescribeFence())
	lines("sites", describeSites(f))
	if f.Lifetime > 0 {
		lines("end", fmt.Sprintf("%s, with its data; each deploy gives it another %s", f.Ends.Local().Format(time.DateTime),
			api.FormatDuration(f.Lifetime)))
	}
	lines("changes", plan.GetNotes()...)
	return b.String()
}

// countKinds returns a line with the number of objects of each kind, or none.
func countKinds(keys []*apiv1.Key) []string {
	counts := map[string]int{}
	for _, key := range keys {
		counts[strings.ToLower(key.GetKind())]++
	}

	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		part := fmt.Sprintf("%d %s", counts[kind], kind)
		if counts[kind] > 1 {
			part += "s"
		}
		parts = append(parts, part)
	}
	if len(parts) == 0 {
		return nil
	}
	return []string{strings.Join(parts, ", ")}
}

func describeCopy(v *apiv1.VolumeSnapshot) string {
	key, size := client.KeyOf(v.GetKey()), api.FormatBytesRounded(v.GetUsed())
	switch {
	case v.GetKind() == string(past.Backup):
		return fmt.Sprintf("%s: its backup of %s, restored on %s", key, time.UnixMilli(v.GetTimeMs()).Format(time.DateTime), v.GetMachine())
	case v.GetKind() != "":
		const format = "%s: as of %s, from %s/%s (%s, %s)"
		return fmt.Sprintf(format, key, time.UnixMilli(v.GetTimeMs()).Format(past.Layout), v.GetMachine(), v.GetName(), v.GetKind(), size)
	case v.GetCopied() == 0 && v.GetUsed() > 0:
		return fmt.Sprintf("%s: %s on %s, in shared blocks, from a snapshot at its own instant", key, size, v.GetMachine())
	}
	return fmt.Sprintf("%s: %s on %s, copied from a snapshot at its own instant", key, size, v.GetMachine())
}

// otherCopies describes the earlier states that a fork has got instead of those in its plan, as when a snapshot has ended meanwhile.
func otherCopies(plan, done *apiv1.ForkResponse) (text string) {
	for _, got := range done.GetVolumes() {
		isPlanned := slices.ContainsFunc(plan.GetVolumes(), func(v *apiv1.VolumeSnapshot) bool {
			return client.KeyOf(v.GetKey()) == client.KeyOf(got.GetKey()) && v.GetMachine() == got.GetMachine() && v.GetName() == got.GetName()
		})
		if !isPlanned && got.GetKind() != "" && got.GetKind() != string(past.Backup) {
			text += "instead, " + describeCopy(got) + "\n"
		}
	}
	return text
}

func describeSites(f fork.Fork) string {
	hosts := strings.Join(slices.Sorted(maps.Values(f.Hosts)), ", ")
	switch {
	case hosts == "":
		return "none; `peer forward` reaches its apps"
	case f.Public:
		return hosts + ", without a password"
	}
	return hosts + ", with a password"
}
