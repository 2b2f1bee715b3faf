package checks

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// This file reports details that soon get out of date, and are often harmless. Only `why` shows them.

// A file is reported as not opened while its container's age is between these two.
const (
	timeToOpen = 10 * time.Second
	longAgo    = 24 * time.Hour
)

// Unopened reports the mounted files of configs and secrets that no program has opened.
func Unopened(containers []Container, unopened func(Container, pod.Mount) []string, now time.Time) (found []*apiv1.Finding) {
	for _, c := range containers {
		if age := now.Sub(c.Started); age < timeToOpen || age > longAgo {
			continue
		}

		var files, mounts []string
		for _, m := range c.Setup.Mounts {
			if m.Type != pod.MountValues {
				continue
			}
			if paths := withoutHelpers(c, m, pathsIn(m, unopened(c, m))); len(paths) > 0 {
				files, mounts = append(files, paths...), append(mounts, m.Path)
			}
		}
		if len(files) > 0 {
			found = append(found, c.report(finding.Finding{
				Code: pod.FileNotOpened, Severity: finding.Notice,
				Figures: map[string]string{
					finding.FigureEvidence: finding.ForWhy, finding.FigureExplains: finding.ExplainsSettings, "mounts": strings.Join(mounts, " "),
				},
				Sentence: fmt.Sprintf("has not opened %s since the content was written", finding.List(files)),
				Remedy:   openAdvice(c),
			}))
		}
	}
	return found
}

// Overruns reports the containers whose previous run was lately killed at the end of its grace.
func Overruns(containers []Container, now time.Time) (found []*apiv1.Finding) {
	for _, c := range containers {
		if at, grace := c.Overran(); now.Sub(at) < time.Hour {
			f := finding.Hint(pod.KilledAtStop, fmt.Sprintf("was killed at its last stop, since it had not exited within its grace of %s", grace),
				c.edit("If it needs longer to finish its work, raise spec.stop.grace with %s. Otherwise make it exit at its stop signal."))
			f.Since, f.Figures[finding.FigureAdvice] = at, "true"
			found = append(found, c.report(f))
		}
	}
	return found
}

func openAdvice(c Container) finding.Remedy {
	r := finding.Advise("If the program should have read that, check that it expects this path and name, may read " +
		"the file, and needs no restart.")
	if c.Setup.Signal != "" {
		r.Text += fmt.Sprintf(" At a change, onChange only sends %s: check that this signal makes it reload.", c.Setup.Signal)
	}
	return r
}

// withoutHelpers removes the scripts from some paths of a mount, if the command names that. It is then the program's own directory,
// whose other scripts run only on demand.
func withoutHelpers(c Container, m pod.Mount, paths []string) []string {
	namesMount := func(word string) bool { return strings.HasPrefix(word+"/", m.Path+"/") }
	if !slices.ContainsFunc(append(strings.Fields(c.Setup.CommandLine), c.WorkDir), namesMount) {
		return paths
	}

	return slices.DeleteFunc(paths, func(file string) bool {
		name := path.Base(file)
		isNeeded := strings.Contains(c.Setup.CommandLine, name) || strings.Contains(name, "conf") || strings.Contains(name, "settings")
		return !isNeeded && slices.Contains([]string{".py", ".sh", ".js", ".rb", ".php", ".pl"}, path.Ext(name))
	})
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

// overridden reports a volume that hides newer versions of its image's files. A volume gets those only while it is empty.
func overridden(m mount) []finding.Finding {
	if m.of.Inside == nil || m.of.Setup.IsBelowShare(m.Path) {
		return nil
	}
	names := m.of.Inside.Overridden(m.Path)
	if len(names) == 0 {
		return nil
	}

	return []finding.Finding{{
		Code: pod.MountHidesFiles, Severity: finding.Notice, Figures: map[string]string{finding.FigureEvidence: finding.ForWhy},
		Sentence: fmt.Sprintf("sees an older %q in %q than its image has, since %s is mounted there, "+
			"and got the image's files only when it was empty", finding.List(names), m.Path, m.Volume),
		Remedy: m.of.edit("If new images should bring these files, mount the volume only at the directory of the data, with %s."),
	}}
}

// stillEmpty reports an empty volume whose container has written nothing elsewhere either.
func stillEmpty(m mount) []finding.Finding {
	return []finding.Finding{{
		Code: pod.VolumeUnused, Severity: finding.Notice,
		Figures:  map[string]string{finding.FigureEvidence: finding.ForWhy, finding.FigureAdvice: "true", "path": m.Path},
		Sentence: fmt.Sprintf("has written nothing to %s at %q so far", m.Volume, m.Path),
		Remedy:   finding.Advise("If it should have, check that the program saves its data at all, and to that directory."),
	}}
}

// bashism matches the errors of dash and BusyBox about syntax that only bash has.
var bashism = lazy.Regexp(`: (?:line )?\d+: (?:Syntax error: (?:"\(" unexpected|redirection unexpected|Bad for loop variable)` +
	`|syntax error: unexpected "\("|Bad substitution|set: Illegal option -o pipefail|(?:\[\[|source|declare|shopt): not found)`)

// Crash explains the last lines of a container that keeps exiting, if they have a known symptom or miss a variable or a file.
// The lines must be masked. c needs no functions.
func Crash(c Container, lines []string) []*apiv1.Finding {
	for _, text := range slices.Backward(withoutFrames(lines)) {
		f := finding.Finding{
			Code: pod.ErrorsInOutput, Severity: finding.Notice, Figures: map[string]string{finding.FigureEvidence: finding.ForWhy},
		}
		if line, _ := classify(plainLine(text)); line.symptom != nil && !line.routine {
			f.Sentence, f.Remedy = fmt.Sprintf("has written an error like %q", line.symptom.texts[0]), line.symptom.remedy(c, text)
		} else if remedy, ok := missingVariable(c, plainLine(text)); ok {
			f.Sentence, f.Remedy = "seems to miss a variable", remedy
		} else if bashism().MatchString(plainLine(text)) {
			f.Sentence = "runs a script with sh, which rejects its syntax"
			f.Remedy = c.edit("If the script is written for bash, run it with bash: in its #! line, and in {}.command with %s.")
		} else if remedy, ok := missingInTmpfs(c, plainLine(text)); ok {
			f.Sentence, f.Remedy = "seems to miss a file in a tmpfs", remedy
		} else if remedy, ok := missingInWorkDir(c, plainLine(text)); ok {
			f.Sentence, f.Remedy = "seems to miss a file in its working directory", remedy
		} else {
			continue
		}
		return []*apiv1.Finding{c.report(f)}
	}
	return nil
}

// LastLines reports the last line of each container's output, as the latest [Output.Check] has read it.
func (o *Output) LastLines(containers []Container) (found []*apiv1.Finding) {
	for _, c := range containers {
		l := o.logs[c.ID]
		if l == nil || l.written.IsZero() || finding.MayShowCredential(l.latest) {
			continue
		}

		if line := quoted(c, l.latest); line != "" {
			found = append(found, c.report(finding.Finding{
				Code: pod.LastLine, Severity: finding.Notice, Since: l.written, Sentence: "has written output",
				Figures: map[string]string{finding.FigureEvidence: "true", "line": line, pod.FigureMessage: l.hiddenMessage(c, o.Now())},
			}))
		}
	}
	return found
}

// hiddenMessage quotes a recent line that only records of requests have followed, or returns "". Findings quote the complaints.
func (l *log) hiddenMessage(c Container, now time.Time) string {
	isRecent := now.Sub(l.said) < complaintAge && l.said.Sub(c.Started) >= localStart
	if !isRecent || !accessLog.MatchString(l.latest) || isComplaint(l.message) || finding.MayShowCredential(l.message) {
		return ""
	}
	return quoted(c, l.message)
}

// idlePrograms only wait, for other programs or for ever.
var idlePrograms = []string{"sh", "bash", "dash", "ash", "tail", "sleep", "cat", "tini", "dumb-init"}

// onlyWaiting returns the names of a container's programs if all of them are idle ones, or else "".
func onlyWaiting(c Container) string {
	if c.Inside == nil {
		return ""
	}

	names := c.Inside.Programs()
	if slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(idlePrograms, name) }) {
		return ""
	}
	return finding.List(names)
}
