package downgrade

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// Guard judges the programs that would replace the one of this machine.
type Guard struct {
	Core *peer.Driver
	// Volumes is the machine's store. Optional.
	Volumes *volumes.Store
}

// Accept fails if a program would ignore something in use.
func (g Guard) Accept(ctx context.Context, program string) error {
	var n need
	err := g.Core.Query(ctx, func(c *peer.Core) { n = needOf(c.Cluster(nil), exemption.Topics()) })
	if err != nil {
		return err
	}

	if g.Volumes != nil && volumes.HasPool(g.Volumes.Dir) {
		n = need{level.History, "can't read the volumes in this machine's pool; back them up, and erase them with `peer delete --now` first"}
	}

	if !hasLevel(ctx, program, n.level) {
		return cmp.Or(ctx.Err(), fmt.Errorf("that release %s", n.harm))
	}
	if g.Volumes != nil && !hasLevel(ctx, program, level.History) && ctx.Err() == nil {
		g.Volumes.DropImageHistories()
	}
	return ctx.Err()
}

func hasLevel(ctx context.Context, program string, wanted int) bool {
	probe := exec.CommandContext(ctx, program, "explain", fieldOfLevel(wanted))
	probe.WaitDelay = time.Second
	return probe.Run() == nil
}

// need is a feature level that the cluster needs.
type need struct {
	level int
	// harm says what a release below the level would do, and how to prevent that.
	harm string
}

// needOf returns the highest need of a cluster.
func needOf(c lifecycle.Cluster, topics []exemption.Topic) need {
	if lost := exemption.Needed(c, topics); len(lost) > 0 && !exemption.Upgrading(c) {
		var lists []string
		for _, key := range slices.SortedFunc(maps.Keys(lost), api.Key.Compare) {
			lists = append(lists, fmt.Sprintf("in %s: %s", key, lost[key][exemption.FieldCovers]))
		}
		const harm = "has less safe defaults, which newer objects would get; to accept that, list them "
		return need{level.Privacy, harm + strings.Join(lists, "; ")}
	}

	highest := need{level.Floor, "is older than " + level.FloorRelease + "; go back one release at a time"}
	for _, table := range kinds.Catalog().Kinds() {
		for _, o := range c.Objects(table.Name) {
			if n := needOfFields(o); n.level > highest.level {
				highest = n
			}
		}
	}
	return highest
}

// needOfFields returns the highest need of an object's fields. An earlier release does by itself what an exemption asks for.
func needOfFields(o *lifecycle.Object) (highest need) {
	if exemption.Is(o.Key) {
		return highest
	}

	for _, path := range o.Fields.Paths() {
		field, _ := kinds.Catalog().FieldOf(o.Key.Kind, path)
		if field.Since > highest.level && o.Fields[path] != field.Default {
			highest = need{field.Since, fmt.Sprintf("would ignore %s of %s; remove that field first", path, o.Key)}
		}
		if since := level.SinceValue(path, o.Fields[path]); since > highest.level {
			highest = need{since, fmt.Sprintf("would misread %s of %s; change that value first", path, o.Key)}
		}
	}
	return highest
}

// fieldOfLevel returns a field that a feature level has added, as `peer explain` takes it.
func fieldOfLevel(since int) string {
	for _, table := range kinds.Catalog().Kinds() {
		for _, field := range table.Fields {
			if field.Since == since {
				return table.Name + "." + field.Path
			}
		}
	}
	return level.FloorField
}
