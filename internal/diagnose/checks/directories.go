package checks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// timeToFill is how long a container may leave a directory of the machine empty, if it can write to it. Until then, only `why`
// shows that.
const timeToFill = 5 * time.Minute

// Directories reports the mounted directories of the machine that are empty, as the mount point of a missing share is.
// It is not for concurrent use.
type Directories struct {
	Now  func() time.Time
	Self string

	listings map[string]*listing // the latest of each path
}

// listing is one look at a directory. It has its own goroutine, since nothing interrupts a call to a share that hangs.
type listing struct {
	done  chan struct{}
	empty bool // set before done is closed
}

func (l *listing) ended() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// Check reads the directories, and waits until the context ends at most. A directory that has not answered by then is not reported,
// and is not read again until it answers.
func (d *Directories) Check(ctx context.Context, containers []Container) (found []*apiv1.Finding) {
	for _, l := range d.begin(containers) {
		select {
		case <-l.done:
		case <-ctx.Done():
		}
	}

	filling := d.filling(containers)
	for _, c := range containers {
		reported := 0
		for _, m := range c.Setup.Mounts {
			l := d.listings[m.Source]
			if l != nil && l.ended() && l.empty && reported < maxMistakes {
				f := d.emptyMount(c, m)
				if filling[m.Source] {
					f.Figures[finding.FigureEvidence] = finding.ForWhy
					f.Sentence += " so far"
				}
				found = append(found, c.report(f))
				reported++
			}
		}
	}
	return found
}

// begin starts a listing of each directory that has none running, and returns the new ones.
func (d *Directories) begin(containers []Container) (begun []*listing) {
	before := d.listings
	d.listings = map[string]*listing{}
	for _, c := range containers {
		for _, m := range c.Setup.Mounts {
			if m.Type != pod.MountMachine || d.listings[m.Source] != nil {
				continue
			}
			if last := before[m.Source]; last != nil && !last.ended() {
				d.listings[m.Source] = last
				continue
			}

			l := &listing{done: make(chan struct{})}
			d.listings[m.Source], begun = l, append(begun, l)
			go func() {
				defer close(l.done)
				l.empty = isEmptyDir(m.Source)
			}()
		}
	}
	return begun
}

// filling returns the paths that a container may write to that has only just started.
func (d *Directories) filling(containers []Container) map[string]bool {
	paths := map[string]bool{}
	for _, c := range containers {
		for _, m := range c.Setup.Mounts {
			if m.Type == pod.MountMachine && !m.ReadOnly && d.Now().Sub(c.Started) < timeToFill {
				paths[m.Source] = true
			}
		}
	}
	return paths
}

func (d *Directories) emptyMount(c Container, m pod.Mount) finding.Finding {
	return finding.Finding{
		Code: pod.MountEmpty, Severity: finding.Notice, Figures: map[string]string{"path": m.Path, "directory": m.Source},
		Sentence: fmt.Sprintf("mounts the directory %q of %s at %q, and it is empty", m.Source, d.Self, m.Path),
		Remedy: c.edit("If a disk or a share belongs there, mount it on " + d.Self + " and restart the pod. " +
			"If the path is wrong, correct " + m.Field + ".machine with %s."),
	}
}

// isEmptyDir returns false for a path that is no directory, or can't be read.
func isEmptyDir(path string) bool {
	dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return false
	}
	defer dir.Close()

	_, err = dir.Readdirnames(1)
	return errors.Is(err, io.EOF)
}
