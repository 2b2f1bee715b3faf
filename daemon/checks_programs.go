package daemon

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
	"starling.dev/starling/internal/diagnose/mask"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/oci"
	"starling.dev/starling/oci/datadir"
	"starling.dev/starling/peer"
)

// programs checks the output, the variables and the mounts of containers.
func (k containerChecks) programs(output *checks.Output) observe.Check {
	mistakes := &checks.Mistakes{}
	return observe.Check{Name: "the output of containers", Every: 30 * time.Second, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		containers, err := k.running(ctx)
		if err != nil {
			return nil, err
		}

		cluster, directory := k.d.home.log.Cluster(), k.d.follower.Directory()
		prefix, errs := netstack.ClusterPrefix(cluster[:]), output.Check(containers)
		return slices.Concat(checks.StaleAddresses(containers, directory, prefix), output.KeptAddresses(containers, directory, prefix),
			errs, mistakes.Check(containers)), nil
	}}
}

// details looks at the aspects of containers that matter mainly to `peer why`, which asks for them at once.
func (k containerChecks) details(output *checks.Output) observe.Check {
	return observe.Check{Name: "the details of containers", Every: time.Hour, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		containers, err := k.running(ctx)
		if err != nil {
			return nil, err
		}

		files := k.d.data.Unopened()
		unopened := func(c checks.Container, m pod.Mount) []string { return files(c.Setup.Data, m.Name) }
		crashes, err := k.crashes(ctx)
		return slices.Concat(crashes, checks.FileLocks(containers, checks.CgroupOf), output.Complaints(containers), checks.Databases(containers),
			checks.Unopened(containers, unopened, time.Now()), output.LastLines(containers), output.LogFiles(containers),
			output.Buffered(containers), checks.Overruns(containers, time.Now())), err
	}}
}

// errorPages quotes the pages with which pods answer the visitors of a failing site.
func (k containerChecks) errorPages(ctx context.Context) ([]*apiv1.Finding, error) {
	pages := checks.ErrorPages{Directory: k.d.follower.Directory(), Mask: func(p service.Pod, text string) (string, bool) {
		confidential := true
		err := k.d.core.Query(ctx, func(c *peer.Core) {
			if o, ok := c.ByID(p.ID); ok {
				confidential = pod.Confidential(o.Fields, o.Results["container"].Outputs)
			}
		})
		if err != nil || !confidential {
			return text, err == nil
		}

		m, ok := mask.Source{Core: k.d.core, Value: k.d.secrets.stored}.Of(ctx, p.Key, p.ID)
		if !ok {
			return "", false
		}
		return m.Tail(text, false), true
	}}

	_, report := k.d.follower.Health()
	return pages.Check(ctx, k.d.follower.Sites(), report), nil
}

// outputOf implements [checks.Container.Output].
func (k containerChecks) outputOf(r oci.Running) func(checks.LogMark, func(time.Time, string)) checks.LogMark {
	return func(after checks.LogMark, each func(time.Time, string)) checks.LogMark {
		mark, err := r.RecentOutput(k.d.runtime, oci.LogMark(after), each)
		if err != nil {
			k.d.cfg.Logger.Debug("can't read the recent output of a container", "container", r.ID, "error", err)
		}
		return checks.LogMark(mark)
	}
}

// maskOf implements [checks.Container.Mask].
func (k containerChecks) maskOf(ctx context.Context, key api.Key, id string, confidential bool) func(string) (string, bool) {
	return func(line string) (string, bool) {
		lines := k.masked(ctx, key, id, confidential, []string{line})
		if len(lines) == 0 {
			return "", false
		}
		return lines[0], true
	}
}

// masked returns lines of a pod's output without the values of its secrets, or nil if they must be withheld.
func (k containerChecks) masked(ctx context.Context, key api.Key, id string, confidential bool, lines []string) []string {
	if !confidential {
		return lines
	}
	m, ok := mask.Source{Core: k.d.core, Value: k.d.secrets.stored}.Of(ctx, key, id)
	if !ok {
		return nil
	}
	return m.Lines(lines)
}

// valuesOf implements [checks.Container.Values].
func (k containerChecks) valuesOf(id host.DataID) func() map[string]string {
	return func() map[string]string {
		if id.Version == "" {
			return nil
		}

		values := map[string]string{}
		env, _ := datadir.Expand(nil, datadir.Of(k.d.cfg.Namespace).EnvFile(id)) // a container may only mount its values
		for _, entry := range env {
			name, value, _ := strings.Cut(entry, "=")
			values[name] = value
		}
		return values
	}
}

// openedFilesOf implements [checks.Container.OpenedFiles]. Reading any other file would make it count as opened.
func (k containerChecks) openedFilesOf(id host.DataID) func(pod.Mount) map[string]string {
	const mostFiles, mostBytes = 64, 4096
	return func(m pod.Mount) map[string]string {
		files, unopened := map[string]string{}, k.d.data.Unopened()(id, m.Name)
		dir := os.DirFS(k.d.data.MountDir(id, m.Name))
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

// contacts reports the servers that the pods have looked up.
func (k containerChecks) contacts(ctx context.Context) ([]*apiv1.Finding, error) {
	started := map[api.Key]time.Time{}
	err := k.eachStarted(ctx, func(o *lifecycle.Object) {
		status, oldest := o.Results["container"].Outputs, time.Time{}
		for _, name := range status.Keys("status.containers") {
			if at := status.Time(api.Child("status.containers", name) + ".started"); oldest.IsZero() || at.Before(oldest) {
				oldest = at
			}
		}
		started[o.Key] = oldest
	})
	if err != nil {
		return nil, err
	}
	return checks.Contacts(k.d.names.Server.Contacts(), started, time.Now()), nil
}
