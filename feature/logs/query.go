package logs

import (
	"regexp"
	"regexp/syntax"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/printable"
	"starling.dev/starling/kinds"
)

// Streams of the lines that are no output of a container.
const (
	// StreamNotice tells people which lines are missing.
	StreamNotice = "notice"

	// The others pass only between machines.

	// StreamBusy says that a machine is still searching its logs.
	StreamBusy = "busy"
	// StreamCount comes before the first line of a machine that has a selected log. With a tail, its text is the number of lines in
	// the backlog.
	StreamCount = "count"
	// StreamLive ends the backlog. The later lines were written after its time.
	StreamLive = "live"
)

// Shipping is the name of the config in the default namespace that names the receivers of all logs, and of the secret with their headers.
const Shipping = "log-shipping"

// MaxLine is the length beyond which a line of a merged stream comes in parts.
const MaxLine = 1 << 20

const (
	// maxPattern limits the bytes of a regular expression, which every machine compiles.
	maxPattern = 1000
	// maxSteps limits its size with the repetitions written out. A search may take that many steps for each byte.
	maxSteps = 2500
)

// Pod describes the pod that wrote a log.
type Pod struct {
	Namespace, Name string
	// Parent is the deployment or job that made the pod, as [api.Key] prints it, or "".
	Parent string
	Labels map[string]string
	// Fenced says that the pod belongs to a fork, so its output must stay in the cluster.
	Fenced bool `json:",omitempty"`
}

// PodOf describes a pod by its key and spec.
func PodOf(key api.Key, spec api.Fields) Pod {
	return Pod{Namespace: key.Namespace, Name: key.Name, Parent: spec.String("spec.parent.object"), Labels: spec.Map("spec.labels")}
}

// Query selects logs, and lines of them.
type Query struct {
	// Key is that of a pod or its parent, or has only a namespace.
	Key    api.Key
	Labels map[string]string
	// Container is empty for all containers.
	Container string

	Follow, Previous bool
	// Tail limits the backlog to its last lines. 0 selects all, and a negative number none.
	Tail int
	// TailEach applies Tail to each log, not to the whole stream.
	TailEach bool
	Since    time.Time
	Until    time.Time      // selects the lines before it, unless it is zero
	Grep     *regexp.Regexp // nil selects all lines
	// Raw leaves the pods' credentials in the lines.
	Raw bool
}

// Parse checks a request. Its errors have the code Invalid.
func Parse(req *apiv1.LogsRequest) (Query, error) {
	key := req.GetKey()
	q := Query{
		Key: rpc.KeyOf(key), Labels: req.GetLabels(),
		Container: req.GetContainer(), Follow: req.GetFollow() && !req.GetPrevious(), Previous: req.GetPrevious(), Tail: int(req.GetTail()),
		TailEach: req.GetTailEach(), Raw: req.GetRaw(),
	}
	if req.GetSinceMs() > 0 {
		q.Since = time.UnixMilli(req.GetSinceMs())
	}
	if req.GetUntilMs() != 0 {
		q.Until = time.UnixMilli(req.GetUntilMs())
	}

	switch {
	case !q.Until.IsZero() && q.Follow:
		return q, api.Errorf(api.Invalid, "--until ends the output, and --follow waits for more; leave out one of them")
	case !q.Until.IsZero() && !q.Since.Before(q.Until):
		return q, api.Errorf(api.Invalid, "the time range is empty; choose an end that is after its start")
	case len(q.Labels) > 0 && !req.GetAll():
		return q, api.Errorf(api.Invalid, "labels select several pods; set all, too")
	case req.GetAll() && (q.Key.Namespace == "" || (q.Key.Kind == "") != (q.Key.Name == "")):
		return q, api.Errorf(api.Invalid, "only pods have output; name a pod, a deployment, a job or a namespace")
	case len(req.GetGrep()) > maxPattern:
		return q, api.Errorf(api.Invalid, "--grep: the pattern has %d bytes; use at most %d", len(req.GetGrep()), maxPattern)
	case req.GetGrep() == "":
		return q, nil
	}

	tree, err := syntax.Parse(req.GetGrep(), syntax.Perl)
	if err == nil && steps(tree) > maxSteps {
		return q, api.Errorf(api.Invalid, "--grep: the pattern repeats too much; use smaller counts in {}, or * and +")
	}
	if q.Grep, err = regexp.Compile(req.GetGrep()); err != nil {
		return q, api.Errorf(api.Invalid, "--grep: %w; put \\ before a character that stands for itself", err)
	}
	return q, nil
}

// steps returns about the number of instructions to which a pattern compiles.
func steps(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, part := range re.Sub {
		n += steps(part)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return n
}

// Selects reports whether the query is about a pod.
func (q Query) Selects(p Pod) bool {
	for name, value := range q.Labels {
		if have, ok := p.Labels[name]; !ok || have != value {
			return false
		}
	}

	switch {
	case p.Namespace != q.Key.Namespace:
		return false
	case q.Key.Kind == "":
		return true
	case p.Name == q.Key.Name && kinds.Catalog().Table(q.Key.Kind).HasContainers:
		return true
	}
	return p.Parent == q.Key.String()
}

// Matches reports whether the query selects a line, apart from its tail.
func (q Query) Matches(at time.Time, text string) bool {
	inRange := !at.Before(q.Since) && (q.Until.IsZero() || at.Before(q.Until))
	return inRange && (q.Grep == nil || printable.Matches(q.Grep, text))
}
