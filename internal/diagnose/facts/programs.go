package facts

import (
	"context"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/oci"
	"starling.dev/starling/oci/datadir"
)

// programs checks the output, the variables and the mounts of containers.
func (k *Containers) programs(output *checks.Output) observe.Check {
	mistakes := &checks.Mistakes{}
	return observe.Check{Name: "the output of containers", Every: 30 * time.Second, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		containers, err := k.running(ctx)
		if err != nil {
			return nil, err
		}

		errs := output.Check(containers)
		return slices.Concat(checks.StaleAddresses(containers, k.Directory, k.Cluster),
			output.KeptAddresses(containers, k.Directory, k.Cluster), errs, mistakes.Check(containers)), nil
	}}
}

// details looks at the aspects of containers that matter mainly to `peer why`, which asks for them at once.
func (k *Containers) details(output *checks.Output) observe.Check {
	return observe.Check{Name: "the details of containers", Every: time.Hour, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		containers, err := k.running(ctx)
		if err != nil {
			return nil, err
		}

		files := k.Data.Unopened()
		unopened := func(c checks.Container, m pod.Mount) []string { return files(c.Setup.Data, m.Name) }
		crashes, err := k.crashes(ctx)
		return slices.Concat(crashes, checks.FileLocks(containers, checks.CgroupOf), output.Complaints(containers), checks.Databases(containers),
			checks.Unopened(containers, unopened, time.Now()), output.LastLines(containers), output.LogFiles(containers),
			output.Buffered(containers), checks.Overruns(containers, time.Now())), err
	}}
}

// outputOf implements [checks.Container.Output].
func (k *Containers) outputOf(r oci.Running) func(checks.LogMark, func(time.Time, string)) checks.LogMark {
	return func(after checks.LogMark, each func(time.Time, string)) checks.LogMark {
		mark, err := r.RecentOutput(k.Runtime, oci.LogMark(after), each)
		if err != nil {
			k.Log.Debug("can't read the recent output of a container", "container", r.ID, "error", err)
		}
		return checks.LogMark(mark)
	}
}

// maskOf implements [checks.Container.Mask].
func (k *Containers) maskOf(ctx context.Context, key api.Key, id string, confidential bool) func(string) (string, bool) {
	return func(line string) (string, bool) {
		lines := k.masked(ctx, key, id, confidential, []string{line})
		if len(lines) == 0 {
			return "", false
		}
		return lines[0], true
	}
}

// masked returns lines of a pod's output without the values of its secrets, or nil if they must be withheld.
func (k *Containers) masked(ctx context.Context, key api.Key, id string, confidential bool, lines []string) []string {
	if !confidential {
		return lines
	}
	m, ok := k.Masks.Of(ctx, key, id)
	if !ok {
		return nil
	}
	return m.Lines(lines)
}

// valuesOf implements [checks.Container.Values].
func (k *Containers) valuesOf(id host.DataID) func() map[string]string {
	return func() map[string]string {
		if id.Version == "" {
			return nil
		}

		values := map[string]string{}
		env, _ := datadir.Expand(nil, datadir.Of(k.Namespace).EnvFile(id)) // a container may only mount its values
		for _, entry := range env {
			name, value, _ := strings.Cut(entry, "=")
			values[name] = value
		}
		return values
	}
}

// openedFilesOf implements [checks.Container.OpenedFiles]. Reading any other file would make it count as opened.
func (k *Containers) openedFilesOf(id host.DataID) func(pod.Mount) map[string]string {
	const mostFiles, mostBytes = 64, 4096
	return func(m pod.Mount) map[string]string {
		files, unopened := map[string]string{}, k.Data.Unopened()(id, m.Name)
		dir := os.DirFS(k.Data.MountDir(id, m.Name))
		_ = fs.WalkDir(dir, ".", func(name string, e fs.DirEntry, err error) error { // the pod may be gone
			if err != nil || len(files) == mostFiles {
				return fs.SkipAll
			}
			if info, err := e.Info(); err == nil && info.Mode().IsRegular() && info.Size() <= mostBytes && !slices.Contains(unopened, name) {
				content, _ := fs.ReadFile(dir, name)
				files[name] = string(content)
			}
			return nil
		})
		return files
	}
}

// output is the type of [checks.Container.Output].
type output = func(after checks.LogMark, each func(time.Time, string)) checks.LogMark

// outputSince leaves out the lines from before a container woke. A complaint that it has at each start is no repeated error.
func outputSince(woke time.Time, all output) output {
	return func(after checks.LogMark, each func(time.Time, string)) checks.LogMark {
		return all(after, func(at time.Time, line string) {
			if !at.Before(woke) {
				each(at, line)
			}
		})
	}
}
