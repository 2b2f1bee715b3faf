package podlogs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/internal/printable"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// Merged reads the output of several pods from all machines.
type Merged struct {
	Read sources.Read
	// Own has the output of this machine's pods. It may be nil.
	Own *Store
	// Client returns a client for another machine.
	Client func(id crdt.MachineID, machine string) apiv1connect.StarlingClient
	// OnMember reports whether this machine has the rank member.
	OnMember func() bool
	// NoSuch returns the error for an object that doesn't exist.
	NoSuch func(*peer.Core, api.Key) *api.Error
}

// SendOwn sends this machine's part of a merged stream.
func (s Merged) SendOwn(ctx context.Context, q logs.Query, send sendLine) error {
	if s.Own == nil {
		return errors.New("it keeps no logs")
	}
	return s.Own.Stream(ctx, q, send)
}

// Send sends the selected lines of all machines in the order of time.
func (s Merged) Send(ctx context.Context, q logs.Query, send sendLine) error {
	var noLog *api.Error
	var expected bool
	err := s.Read(ctx, func(c *peer.Core) *api.Error {
		if table := c.Catalog().Table(q.Key.Kind); q.Key.Kind != "" && !table.HasContainers && table.Children == "" {
			return api.Errorf(api.Invalid, "%s has no pods; name a pod, a deployment, a job or a namespace", q.Key)
		}
		noLog, expected = s.whyNoLog(c, q)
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

// whyNoLog returns the error for a query that finds no log, and whether one can be expected.
func (s Merged) whyNoLog(c *peer.Core, q logs.Query) (_ *api.Error, expected bool) {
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
		return s.NoSuch(c, q.Key), false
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
	for o := range c.Cluster(nil).Find("Pod", byName) {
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
// member that the namespace rules out.
func (s Merged) machinesWithLogs(ctx context.Context, q logs.Query) (map[string]logs.Machine, error) {
	var members []peer.MemberInfo
	var placed map[string][]string
	var self, manager string
	err := s.Read(ctx, func(c *peer.Core) *api.Error {
		self, placed = c.Self().Name, podsByMachine(c, q)
		manager, _ = peer.AnyManager(c)
		cluster := c.Cluster(nil)
		members = slices.DeleteFunc(c.Members(), func(m peer.MemberInfo) bool {
			ruledOut := m.Member && !selector.Of(cluster, q.Key.Namespace).Allows(cluster, m.Name)
			return len(placed[m.Name]) == 0 && ruledOut
		})
		return nil
	})

	machines := map[string]logs.Machine{}
	for _, m := range members {
		machine := logs.Machine{HasPods: len(placed[m.Name]) > 0}
		switch {
		case m.Name == self:
			machine.Read = func(ctx context.Context, q logs.Query, each sendLine) error { return s.SendOwn(ctx, q, each) }
		case s.OnMember() && !machine.HasPods:
			continue
		case s.OnMember():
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

func (s Merged) readLogsOf(ctx context.Context, m peer.MemberInfo, q logs.Query, each sendLine) error {
	if m.Member {
		own := &memberLines{machine: m.Name, pods: map[string]bool{}, next: each}
		own.placed = func() (names []string) {
			_ = s.Read(ctx, func(c *peer.Core) *api.Error { names = podsByMachine(c, q)[m.Name]; return nil }) // the stream ends too
			return names
		}
		each = own.take
	}

	err := Pass(ctx, s.Client(m.ID, m.Name), requestOf(q), each)
	if err == nil {
		return nil
	}
	return fmt.Errorf("%.500s", printable.Line(rpc.Message(err)))
}
