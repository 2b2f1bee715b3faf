package facts

import (
	"context"
	"path"
	"slices"
	"time"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/diagnose/facts/files"
	"starling.dev/starling/feature/diagnose/facts/quote"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/diagnose/rules/container"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

// details returns the check that reads the costly parts of each container's snapshot. `why` runs it at once.
func (k *Containers) details() observe.Check {
	var listings diskReads[string, bool]
	return observe.NewCheck("the details of containers", time.Hour, func(ctx context.Context) (found []finding.Finding, err error) {
		running, err := k.running(ctx)
		if err != nil {
			return nil, err
		}

		empty, _ := listings.run(ctx, machineDirs(running), func(dir string, _ bool) bool { return files.IsEmptyDir(dir) })
		unopened := k.Data.Unopened()
		seenPods := map[string]bool{}
		for _, c := range running {
			if !seenPods[c.process.PodID] {
				c.Freezes = pastFreezes(c.process.Freezes(), oci.BootTime())
			}
			seenPods[c.process.PodID] = true

			masked := k.maskOf(ctx, c.Pod, c.process.PodID, c.confidential)
			c.Output, c.Values = k.output(c, masked), k.values(c.setup)

			killed, grace := c.process.Overran(k.Runtime)
			c.Overrun = container.Overrun{Grace: grace, Age: time.Since(killed)}

			for _, m := range c.setup.Mounts {
				seen := container.Mount{Path: m.Path, Hidden: c.hiddenBy(m)}
				if m.Type == pod.MountValues {
					seen.Unopened = pathsIn(m, unopened(c.setup.Data, m.Name))
				}
				if empty[m.Source] {
					seen.EmptySource = m.Source
				}
				c.Mounts = append(c.Mounts, seen)
			}
			found = append(found, container.SnapshotRules.Judge(c.Snapshot)...)
		}
		return found, nil
	})
}

// pastFreezes returns zero while a pod is frozen.
func pastFreezes(f oci.Freezes, now time.Duration) container.Freezes {
	if f.Count == 0 || f.IsFrozen() {
		return container.Freezes{}
	}
	return container.Freezes{Count: f.Count, Lasted: f.Ended - f.Began, Age: now - f.Ended}
}

// output selects lines of a container's recent output, and of its log files.
func (k *Containers) output(c runningContainer, masked quote.Mask) container.Output {
	var lines []quote.Line
	_, err := c.process.RecentOutput(k.Runtime, oci.LogMark{}, func(at time.Time, text string) {
		lines = append(lines, quote.Line{At: at, Text: text})
	})
	if err != nil {
		k.Log.Debug("can't read the recent output of a container", "container", c.process.ID, "error", err)
	}

	out := quote.Select(lines, masked, time.Now())
	for name, tail := range files.Logs(c.process.LayerDir(), time.Now().Add(-quote.Window)) {
		if line := quote.LastError(tail); line != "" {
			out.LogFile, out.LogError = masked.Line("/"+name), masked.Line(line)
			break
		}
	}
	return out
}

// machineDirs returns the paths of the machine that containers mount.
func machineDirs(running []runningContainer) (dirs []string) {
	for _, c := range running {
		for _, m := range c.setup.Mounts {
			if m.Type == pod.MountMachine {
				dirs = append(dirs, m.Source)
			}
		}
	}
	return dirs
}

// hiddenBy names files of the image below a mount. It looks only at mounts in memory, since a disk may hang.
func (c *runningContainer) hiddenBy(m pod.Mount) []string {
	inMemory := m.Type == pod.MountValues || m.Type == pod.MountTmpfs
	if !inMemory || c.sandboxed || c.setup.IsBelowShare(m.Path) {
		return nil
	}
	return c.process.Hidden(m.Path)
}

// pathsIn returns the paths in the container of some files of a mount.
func pathsIn(m pod.Mount, names []string) (paths []string) {
	if m.File != "" {
		if slices.Contains(names, m.File) {
			return []string{m.Path}
		}
		return nil
	}

	for _, name := range names {
		paths = append(paths, path.Join(m.Path, name))
	}
	return paths
}
