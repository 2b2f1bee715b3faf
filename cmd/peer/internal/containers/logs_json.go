package containers

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"time"
	"unicode/utf8"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/feature/telemetry"
)

// jsonTime has a fixed width, so that times sort as text.
const jsonTime = "2006-01-02T15:04:05.000000000Z"

// jsonLine is a line of `peer logs -o json`. Programs rely on its keys.
type jsonLine struct {
	Time      string `json:"time"`
	Stream    string `json:"stream"`
	Pod       string `json:"pod"`
	Container string `json:"container"`
	Machine   string `json:"machine"`
	Line      string `json:"line"`
	// Exact is set only if the line is not UTF-8, since the encoder replaces such bytes in Line.
	Exact []byte `json:"lineBase64,omitempty"`
}

func (r *logReader) printJSON(l *apiv1.LogLine) {
	text := bytes.TrimSuffix(l.GetLine(), []byte("\n"))
	out := jsonLine{
		Time: time.Unix(0, l.GetTimeNs()).UTC().Format(jsonTime), Stream: l.GetStream(),
		Pod: l.GetPod(), Container: l.GetContainer(), Machine: l.GetMachine(), Line: string(text),
	}
	if !utf8.Valid(text) {
		out.Exact = text
	}

	encoder := json.NewEncoder(&r.printed)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(out) // strings always have a form
}

// withSource adds the pod, the container and the machine to the lines of one container. A peer names them only in a merged stream.
func (r *logReader) withSource(ctx context.Context, key *apiv1.Key, each func(*apiv1.LogLine)) func(*apiv1.LogLine) {
	pod, _ := r.c.Conn.GetOne(ctx, key) // the request for its logs reports the error
	status := api.Fields(pod.GetStatus())
	container := cmp.Or(r.req.GetContainer(), logs.DefaultContainer(pod.GetFields(), status))

	return func(l *apiv1.LogLine) {
		if l.GetStream() != telemetry.StreamAccess {
			l.Pod, l.Container, l.Machine = key.GetName(), container, status.String("status.machine")
		}
		each(l)
	}
}
