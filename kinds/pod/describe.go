package pod

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// Describe summarizes the pods of one spec: their images, machines, volumes and host ports, and their last output.
func Describe(s *lifecycle.Scene, spec api.Fields, pods []*lifecycle.Object) (clauses []string) {
	var images, machines []string
	for _, o := range pods {
		machines = append(machines, fields.PodStatus(o.Status()).Machine())
		for _, c := range containersOf(o.Fields).All() {
			images = append(images, c.Image())
		}
	}
	if len(pods) == 0 {
		return nil
	}

	where := finding.List(distinct(machines))
	clauses = append(clauses, fmt.Sprintf("it runs %s on %s", finding.List(distinct(images)), where))
	clauses = append(clauses, commandOf(pods[0])...)
	if fields.PodSpec(spec).Volumes().Len() > 0 && len(pods) > 1 {
		clauses = append(clauses, fmt.Sprintf("each of its %d pods has volumes of its own, so they share no data", len(pods)))
	} else if _, hasImageVolume := imageVolumeOf(pods[0], s.Cluster); !hasImageVolume && !HasVolumes(spec) {
		clauses = append(clauses, "it has no volume")
	}

	if ports := HostPorts(spec); len(ports) > 0 && !fields.PodSpec(spec).Network().Publish() {
		clauses = append(clauses, fmt.Sprintf("its host port %d is open only on %s", ports[0].Host, where))
	}
	return slices.Concat(clauses, describeSleep(s, spec, pods), LastLineOf(s, pods))
}

// describeSleep returns a clause about spec.sleep, unless a finding tells the state of the pods.
func describeSleep(s *lifecycle.Scene, spec api.Fields, pods []*lifecycle.Object) []string {
	isTold := func(f finding.Finding) bool {
		return slices.ContainsFunc(sleepDocs, func(doc finding.Doc) bool { return doc.Code == f.Code })
	}
	hasFinding := func(o *lifecycle.Object) bool { return slices.ContainsFunc(s.Observed(o.Key), isTold) }

	switch {
	case !fields.PodSpec(spec).HasSleep() || slices.ContainsFunc(pods, hasFinding):
		return nil
	case SleepsAfter(pods[0]) == 0:
		return []string{"it never sleeps, since it shares a volume that fails over"}
	}
	return []string{fmt.Sprintf("it sleeps after %s without any incoming connection, so a monitor or scraper can keep it awake",
		spec.String(FieldSleep))}
}

// commandOf returns a clause with the command that the spec gives a pod's only container, or nil if that is missing or long.
func commandOf(o *lifecycle.Object) []string {
	const longest = 80
	names := containersOf(o.Fields).Keys()
	if len(names) != 1 {
		return nil
	}

	s := SetupOf(o, names[0])
	if !s.HasCommand || len(s.CommandLine) > longest || finding.MayShowCredential(s.CommandLine) {
		return nil
	}

	words := CommandWords(o.Fields, names[0])
	if slices.ContainsFunc(words, func(word string) bool { return strings.Contains(word, " ") }) {
		return []string{fmt.Sprintf("its command is %q", words)}
	}
	return []string{fmt.Sprintf("its command is %q", s.CommandLine)}
}

// LastLineOf returns a clause that quotes the latest line of some pods, or nil.
func LastLineOf(s *lifecycle.Scene, pods []*lifecycle.Object) []string {
	var last finding.Finding
	for _, o := range pods {
		for _, f := range s.Observed(o.Key) {
			if f.Code == LastLine && s.Fresh(f) && f.Since.After(last.Since) {
				last = f
			}
		}
	}
	if last.Code == "" {
		return nil
	}
	return []string{fmt.Sprintf("its last output, %s ago, was %q", s.Ago(last.Since), last.Quote)}
}

func distinct(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}
