package checks

import (
	"context"
	"errors"
	"fmt"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/volume"
)

// Volume is a volume whose home is this machine.
type Volume struct {
	Key api.Key
	// Owner is the object whose spec declares it, or "".
	Owner string
	// Version changes when the data is restored or moves.
	Version string
	// Size is in bytes; 0 means no limit.
	Size int64
	// Full says that one of its steps already reports that it is full.
	Full bool
	// Usage may block for ever.
	Usage func() (Usage, error)
}

// Usage has the fields of volumes.Usage, which explains them.
type Usage struct {
	Dir       string
	Used      int64
	FullBelow int64
	Snapshot  bool
}

// hungAfter is how long the inspection of a volume may take before that is an error.
const hungAfter = time.Minute

// Volumes reports the volumes that are almost full, and those that containers can't or don't write to. It is not for concurrent use.
type Volumes struct {
	Now func() time.Time

	// inspect replaces the function of that name, unless it is nil.
	inspect     func(Volume, []mount, volumeReport, time.Time) volumeReport
	inspections map[api.Key]*inspection // the latest of each volume
}

// inspection is one look at a volume. It has its own goroutine, since nothing interrupts a call to a disk that hangs.
type inspection struct {
	began time.Time
	// earlier is the result of the previous inspection. It counts until this one ends.
	earlier volumeReport
	done    chan struct{}
	report  volumeReport // set before done is closed
}

type volumeReport struct {
	space    []finding.Finding
	mounts   []mountFinding
	contents contents
	measured time.Time // by [VolumeSizes]
}

// mountFinding is a finding about a container's mount.
type mountFinding struct {
	finding.Finding
	of Container
}

func (i *inspection) result() (r volumeReport, ended bool) {
	select {
	case <-i.done:
		return i.report, true
	default:
		return i.earlier, false
	}
}

// Check inspects the volumes, and waits until the context ends at most. A volume that has not answered by then keeps its earlier
// findings, and is not inspected again until it answers.
func (c *Volumes) Check(ctx context.Context, volumes []Volume, containers []Container) (found []*apiv1.Finding, err error) {
	for _, i := range c.begin(volumes, mountsByVolume(containers)) {
		select {
		case <-i.done:
		case <-ctx.Done():
		}
	}

	for _, v := range volumes {
		i := c.inspections[v.Key]
		r, ended := i.result()
		if !ended && err == nil && c.Now().Sub(i.began) >= hungAfter {
			err = errors.New("the disk of " + v.Key.String() + " does not answer")
		}
		for _, f := range r.space {
			found = append(found, observe.ForDoctor(f))
		}
		for _, f := range r.mounts {
			found = append(found, f.of.report(f.Finding))
		}
	}
	return found, err
}

// begin starts an inspection of each volume that has none running, and returns the new ones.
func (c *Volumes) begin(volumes []Volume, mounts map[api.Key][]mount) (begun []*inspection) {
	inspect := inspect
	if c.inspect != nil {
		inspect = c.inspect
	}

	before := c.inspections
	c.inspections = map[api.Key]*inspection{}
	for _, v := range volumes {
		next := &inspection{began: c.Now(), done: make(chan struct{})}
		if last := before[v.Key]; last != nil {
			earlier, ended := last.result()
			if !ended {
				c.inspections[v.Key] = last
				continue
			}
			next.earlier = earlier
		}

		c.inspections[v.Key], begun = next, append(begun, next)
		go func() {
			defer close(next.done)
			next.report = inspect(v, mounts[v.Key], next.earlier, next.began)
		}()
	}
	return begun
}

func inspect(v Volume, mounts []mount, earlier volumeReport, now time.Time) (r volumeReport) {
	r.contents.version = v.Version
	if earlier.contents.version == v.Version {
		r.contents = earlier.contents
	}

	u, err := v.Usage()
	if err != nil {
		return r // it is moving, or a step reports the error
	}

	switch {
	case v.Full:
	case u.Snapshot:
		r.space = earlier.space
	default:
		r.space = almostFull(v, u)
	}
	r.mounts = inspectMounts(u.Dir, mounts, &r.contents, now)
	return r
}

func almostFull(v Volume, u Usage) []finding.Finding {
	least := max(v.Size/10, u.FullBelow*3/2) // a small volume counts as full before 90 %
	if v.Size == 0 || v.Size-u.Used > least {
		return nil
	}

	percent := 100 * (v.Size - least) / v.Size
	f := finding.Finding{
		Object: v.Key, Code: volume.AlmostFull, Severity: finding.Warning,
		Figures:  map[string]string{"size": fmt.Sprint(v.Size), "used": fmt.Sprint(u.Used)},
		Sentence: fmt.Sprintf("it is almost full: its data takes at least %d %% of its size of %s", percent, api.FormatBytes(v.Size)),
		Remedy:   finding.Run("Delete some data, or raise spec.size with %s.", "peer edit "+v.Key.String()),
	}
	if v.Owner != "" {
		f.Remedy = finding.Run("Delete some data, or raise its size in spec.volumes with %s.", "peer edit "+v.Owner)
	}
	return []finding.Finding{f}
}
