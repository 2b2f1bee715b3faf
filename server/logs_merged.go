package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/printable"
	"starling.dev/starling/internal/base/rpc"
	"starling.dev/starling/internal/logs"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/oci"
	"starling.dev/starling/peer"
)

// sendOwnLogs sends this machine's part of a merged stream.
func (s *Server) sendOwnLogs(ctx context.Context, q logs.Query, send sendLine) error {
	if s.cfg.Logs == nil {
		return errors.New("it keeps no logs")
	}
	return s.cfg.Logs.Stream(ctx, q, send)
}

// sendMergedLogs sends the selected lines of all machines in the order of time.
func (s *Server) sendMergedLogs(ctx context.Context, q logs.Query, header http.Header, send sendLine) error {
	var noLog *api.Error
	var expected bool
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		if table := c.Catalog().Table(q.Key.Kind); q.Key.Kind != "" && !table.HasContainers && table.Children == "" {
			return api.Errorf(api.Invalid, "%s has no pods; name a pod, a deployment, a job or a namespace", q.Key)
		}
		noLog, expected = whyNoLog(c, q)
		for machine := range podsByMachine(c, q) {
			if hasOldLogs(c, machine) {
				header.Add(logs.OlderHeader, "machine/"+machine)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}

	merge := logs.Merge{Query: q, Send: send, Wait: expected}
	merge.Machines = func(ctx context.Context) (map[string]logs.Machine, error) { return s.machinesWithLogs(ctx, q) }
	if err := merge.Run(ctx); !errors.Is(err, logs.ErrNoLog) {
		return err
	}
	return noLog
}

// hasOldLogs reports whether a machine's release reads only the logs of single pods. It keeps none of ended pods either.
func hasOldLogs(c *peer.Core, machine string) bool {
	o, exists := c.Cluster(nil).Object(api.Key{Kind: "Machine", Name: machine})
	return exists && machine != c.Self().Name && features.Lacks(o.Select("status.version", features.Field), features.Operations)
}

// whyNoLog returns the error for a query that finds no log, and whether one can be expected.
func whyNoLog(c *peer.Core, q logs.Query) (_ *api.Error, expected bool) {
	var containers []string
	pods := selectedPods(c, q)
	for _, o := range pods {
		containers = append(containers, o.Fields.Keys("spec.containers")...)
	}
	slices.Sort(containers)

	_, exists := c.See(q.Key)
	switch {
	case q.Container != "" && len(pods) > 0 && !slices.Contains(containers, q.Container):
		return api.Errorf(api.NotFound, "the pods have no container %q; they have %s", q.Container,
			strings.Join(slices.Compact(containers), ", ")), false
	case q.Key.Kind != "" && !exists:
		return noSuch(c, q.Key), false
	case len(q.Labels) > 0 && len(pods) == 0:
		return api.Errorf(api.NotFound, "no pod of the namespace %s has these labels; list the pods with `peer get pods -n %[1]s`",
			q.Key.Namespace), true
	case exists:
		return api.Errorf(api.NotFound, "%s has no output: none of its containers has run within a day; see `peer why %[1]s`", q.Key), true
	}
	inUse := slices.ContainsFunc(c.Keys(), func(key api.Key) bool { return key.Namespace == q.Key.Namespace })
	return api.Errorf(api.NotFound, "no container of the namespace %s has run within a day; list all pods with `peer get pods`",
		q.Key.Namespace), inUse
}

func selectedPods(c *peer.Core, q logs.Query) (list []*lifecycle.Object) {
	byName := func(o lifecycle.Outline) bool { // an outline has no labels
		return logs.Query{Key: q.Key}.Selects(logs.Pod{Namespace: o.Key.Namespace, Name: o.Key.Name, Parent: o.Parent})
	}
	for o := range lifecycle.Find(c.Cluster(nil), "Pod", byName) {
		if len(q.Labels) == 0 || q.Selects(logs.PodOf(o.Key, o.Fields)) {
			list = append(list, o)
		}
	}
	return list
}

// podsByMachine returns the names of the selected pods that are placed on each machine.
func podsByMachine(c *peer.Core, q logs.Query) map[string][]string {
	placed := map[string][]string{}
	for _, o := range selectedPods(c, q) {
		machine := o.Select("status.machine").String("status.machine")
		placed[machine] = append(placed[machine], o.Key.Name)
	}
	return placed
}

// machinesWithLogs returns the machines that may have selected logs. Any may have those of a pod that has ended, except for a
// member that the namespace rules out, and an older release.
func (s *Server) machinesWithLogs(ctx context.Context, q logs.Query) (map[string]logs.Machine, error) {
	var members []peer.MemberInfo
	var placed map[string][]string
	var self, manager string
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		self, placed = c.Self().Name, podsByMachine(c, q)
		manager, _ = peer.AnyManager(c)
		cluster := c.Cluster(nil)
		members = slices.DeleteFunc(c.Members(), func(m peer.MemberInfo) bool {
			ruledOut := m.Member && !selector.Of(cluster, q.Key.Namespace).Allows(cluster, m.Name)
			return len(placed[m.Name]) == 0 && (ruledOut || hasOldLogs(c, m.Name))
		})
		return nil
	})

	machines := map[string]logs.Machine{}
	for _, m := range members {
		machine := logs.Machine{HasPods: len(placed[m.Name]) > 0}
		switch {
		case m.Name == self:
			machine.Read = func(ctx context.Context, q logs.Query, each sendLine) error { return s.sendOwnLogs(ctx, q, each) }
		case s.callers.onMember() && !machine.HasPods:
			continue
		case s.callers.onMember():
			machine.Absent = fmt.Errorf("it answers only managers, such as %s", manager)
		case !m.Connected && !m.Reached:
			machine.Absent = errors.New("it can't be reached")
		default:
			machine.Read = func(ctx context.Context, q logs.Query, each sendLine) error { return s.readLogsOf(ctx, m, q, each) }
		}
		machines[m.Name] = machine
	}
	return machines, err
}

func (s *Server) readLogsOf(ctx context.Context, m peer.MemberInfo, q logs.Query, each sendLine) error {
	if m.Member {
		own := &memberLines{machine: m.Name, pods: map[string]bool{}, next: each}
		own.placed = func() (names []string) {
			_ = s.read(ctx, func(c *peer.Core) *api.Error { names = podsByMachine(c, q)[m.Name]; return nil }) // the stream ends too
			return names
		}
		each = own.take
	}

	err := passLogs(ctx, s.memberClient(m.ID, m.Name), requestOf(q), each)
	if err == nil || errors.Is(err, logs.ErrOldRelease) {
		return err
	}
	return fmt.Errorf("%.500s", printable.Line(rpc.Message(err)))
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
