package podlogs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/peer/sources"
)

// passMemberLog passes on the output of one container from a machine with the rank member, which may be stolen.
func passMemberLog(ctx context.Context, p sources.Place, req *apiv1.LogsRequest, send sendLine) error {
	read := func(ctx context.Context, each sendLine) error {
		return rpc.ConfineError(Pass(ctx, p.Other, req, func(l *apiv1.LogLine) error {
			if l.GetStream() != oci.Stdout && l.GetStream() != oci.Stderr {
				return fmt.Errorf("machine %s: %w", p.Machine, errNoOutput)
			}
			return each(firstLine(l))
		}))
	}

	if req.GetFollow() && !req.GetPrevious() { // the container may have nothing to say
		return read(ctx, send)
	}
	return logs.BoundSilence(ctx, p.Machine, read, send)
}

var errNoOutput = errors.New("it has sent a line that is no output of a container")

// firstLine returns the time, stream and text of a member's line. It ends at a line break, after which the text would seem to come
// from another pod.
func firstLine(l *apiv1.LogLine) *apiv1.LogLine {
	text, _, _ := bytes.Cut(l.GetLine(), []byte("\n"))
	return &apiv1.LogLine{TimeNs: l.GetTimeNs(), Stream: l.GetStream(), Line: text}
}

// memberLines confines the stream of a machine with the rank member, which may be stolen.
type memberLines struct {
	machine string
	placed  func() []string // the selected pods that are placed on it now
	next    sendLine

	pods  map[string]bool // those that were placed on it since the stream began
	asked time.Time       // the last call of placed
}

// take passes a line on. Nothing proves that a pod which is elsewhere, or gone, ever ran on the member, so its name becomes POD@MACHINE.
func (m *memberLines) take(l *apiv1.LogLine) error {
	out := firstLine(l)
	out.Line = slices.Clone(out.GetLine()[:min(len(out.GetLine()), logs.MaxLine)])

	switch l.GetStream() {
	case logs.StreamBusy, logs.StreamCount, logs.StreamLive:
		return m.next(out)
	case oci.Stdout, oci.Stderr:
	default:
		return errNoOutput
	}
	if err := cmp.Or(api.CheckName(l.GetPod()), api.CheckName(l.GetContainer())); err != nil {
		return errors.New("it has sent a line without the name of a pod and a container")
	}

	if !m.pods[l.GetPod()] && time.Since(m.asked) >= time.Second/4 {
		m.asked = time.Now()
		for _, name := range m.placed() {
			m.pods[name] = true
		}
	}
	out.Pod, out.Container = l.GetPod(), l.GetContainer()
	if !m.pods[l.GetPod()] {
		out.Pod += "@" + m.machine
	}
	return m.next(out)
}
