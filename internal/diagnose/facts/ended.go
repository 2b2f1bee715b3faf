package facts

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/oci"
)

// The limits of the output that is read from a container that has ended permanently.
const (
	quotedLines   = 5
	quotedRunes   = 300 // of each line
	searchedLines = 50  // for an error
)

// endedContainer is a container that has exited with an error and is not restarted, or that has completed a job's work.
type endedContainer struct {
	pod                  api.Key
	podID, name, id      string
	failed, confidential bool
}

// failures returns the check that quotes the output of ended containers. Their steps are done, so no step's message has it.
func (k *Containers) failures() observe.Check {
	sentences := map[endedContainer]string{} // the output no longer changes, so it is read once
	run := func(ctx context.Context) (found []*apiv1.Finding, err error) {
		ended, err := k.ended(ctx)
		before := sentences
		sentences = map[endedContainer]string{}
		for _, c := range ended {
			sentence, read := before[c]
			if !read {
				sentence, read = k.describeEnd(ctx, c)
			}
			if read {
				sentences[c] = sentence
			}

			if sentence != "" {
				found = append(found, observe.ForDoctor(finding.Finding{
					Object: c.pod, Code: pod.LastOutput, Severity: finding.Notice, Figures: map[string]string{"container": c.name},
					Sentence: sentence,
				}))
			}
		}
		return found, err
	}
	return observe.Check{Name: "the failed containers", Every: 30 * time.Second, Run: run}
}

func (k *Containers) ended(ctx context.Context) ([]endedContainer, error) {
	var list []endedContainer
	err := k.eachStarted(ctx, func(o *lifecycle.Object) {
		status := o.Results["container"].Outputs
		add := func(name string, failed bool) {
			id := status.String(api.Child("status.containers", name) + ".id")
			list = append(list, endedContainer{o.Key, o.ID, name, id, failed, pod.Confidential(o.Fields, status)})
		}

		if name, code := pod.FailedExit(status); code != 0 {
			add(name, true)
			return
		}
		for _, name := range status.Keys("status.containers") {
			if o.Fields.Has(pod.FieldTicket) && status[api.Child("status.containers", name)+".exit"] == "0" {
				add(name, false)
			}
		}
	})
	if err != nil {
		return nil, err
	}
	return list, nil
}

// describeEnd returns the sentence of a container's finding, or "". read is false if a later look may find more.
func (k *Containers) describeEnd(ctx context.Context, c endedContainer) (sentence string, read bool) {
	lines, err := k.lastLines(ctx, c, searchedLines)
	if c.failed {
		if len(lines) == 0 {
			return "", false
		}
		return fmt.Sprintf("container %s has failed%s\n%s", c.name, pod.LastLines, strings.Join(checks.Excerpt(lines, quotedLines), "\n")), true
	}

	if line := checks.LastError(lines); line != "" {
		return fmt.Sprintf("container %s exited with 0, but wrote an error: %q", c.name, line), true
	}
	return "", err == nil && (len(lines) > 0 || !c.confidential) // withheld lines are read again, as the secret may arrive
}

// lastLines returns the end of a container's output without the values of secrets. It is empty if it must be withheld.
func (k *Containers) lastLines(ctx context.Context, c endedContainer, count int) ([]string, error) {
	var lines []string
	err := k.Runtime.Logs(ctx, c.podID, c.name, oci.LogOptions{Tail: count}, func(l oci.LogLine) error {
		lines = append(lines, l.Text)
		return nil
	})
	if err != nil {
		return nil, err // it wrote nothing, or its pod is gone
	}

	lines = k.masked(ctx, c.pod, c.podID, c.confidential, lines)
	for i, line := range lines {
		lines[i] = fmt.Sprintf("%.*s", quotedRunes, strings.ToValidUTF8(line, "?"))
	}
	return lines, nil
}

// crashes explains the output of the pods whose containers keep exiting, or have failed permanently.
func (k *Containers) crashes(ctx context.Context) (found []*apiv1.Finding, err error) {
	const most = 32         // of each sort, since each container takes a read of its log
	taken := map[bool]int{} // by whether they restart
	outputs := map[endedContainer]checks.Container{}
	err = k.eachStarted(ctx, func(o *lifecycle.Object) {
		result := o.Results["container"]
		failed, code := pod.FailedExit(result.Outputs)
		for _, name := range o.Fields.Keys("spec.containers") {
			prepares := o.Fields.String(api.Child("spec.containers", name)+".role") == "init" // its errors may be those of a wait
			restarts := pod.Restart(o.Fields, name) != host.RestartNever
			exits := (result.Code == api.ContainerExited && restarts) || (code != 0 && name == failed)
			if exits && !prepares && taken[restarts] < most {
				taken[restarts]++
				ended := endedContainer{pod: o.Key, podID: o.ID, name: name, confidential: pod.Confidential(o.Fields, result.Outputs)}
				outputs[ended] = checks.Container{
					Pod: o.Key, Owner: pod.Owner(o), Name: name, Setup: pod.SetupOf(o, name), Mounts: pod.WritableVolumes(o.Key, o.Fields, name),
					WorkDir: o.Fields.String(api.Child("spec.containers", name) + ".workdir"),
				}
			}
		}
	})
	if err != nil {
		return nil, err
	}

	for ended, c := range outputs {
		lines, _ := k.lastLines(ctx, ended, quotedLines) // it may have written nothing
		c.OpenedFiles = k.openedFilesOf(c.Setup.Data)
		found = append(found, checks.Crash(c, lines)...)
	}
	slices.SortFunc(found, func(a, b *apiv1.Finding) int { return strings.Compare(a.What+a.Rule, b.What+b.Rule) })
	return found, nil
}
