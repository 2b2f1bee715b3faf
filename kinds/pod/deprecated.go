package pod

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/internal/fields"
	"starling.dev/starling/lifecycle"
)

// Notices returns the problems that hold up no step, for the containers of a pod or of a parent's pods.
//
// Deprecated: the findings of the calls Why and Status include them.
func Notices(of *lifecycle.Object, pods []*lifecycle.Object) (list []string) {
	for _, o := range pods {
		if o.ID != of.ID && fields.PodSpecParent(o.Fields).ID() != of.ID {
			continue
		}
		for _, f := range notices(o) {
			list = append(list, f.Sentence)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// MustLeave reports whether a pod has to move, because its machine is barred.
//
// Deprecated: [MoveOf] covers all reasons for a move.
func MustLeave(o *lifecycle.Object, c lifecycle.Cluster) bool {
	machine := machineOf(o)
	return machine != "" && Barred(c, o.Key.Namespace, o.Fields, machine) != "" && !isAnchored(o, c)
}

// Codes that no finding has any more.
//
// Deprecated: [ErrorsInOutput] quotes a program's errors.
const (
	DatabaseWithoutVolume = "DatabaseWithoutVolume"
	LastComplaint         = "LastComplaint"
	LogsToFile            = "LogsToFile"
	OutputBuffered        = "OutputBuffered"
)

var retiredContainerDocs = slices.Concat(
	finding.Retired("See `DataWithoutVolume` and `VolumeUnused`.", DatabaseWithoutVolume),
	finding.Retired("See `ErrorsInOutput` and `ErrorInLogFile`.", LastComplaint, LogsToFile, OutputBuffered),
	finding.Retired("`why` names the last edit of a config or secret.", "PasswordChanged", "ValueForInit"),
)

// Figures that no finding has any more.
//
// Deprecated: no decision reads figures.
const (
	FigureOngoing = "ongoing"
	FigureBriefly = "briefly"
	FigureMessage = "message"
)

// Awaited returns the finding that names the servers from which a pod awaits an answer.
//
// Deprecated: the findings of the call Why include it.
func Awaited(s *lifecycle.Scene, key api.Key) []finding.Finding {
	return freshlyObserved(s, key, AwaitsAnswer)
}

// AwaitedNow is the same as [Awaited].
//
// Deprecated: the findings of the call Why include it.
func AwaitedNow(s *lifecycle.Scene, key api.Key) []finding.Finding { return Awaited(s, key) }

// Bottleneck returns the finding that says that a pod's workload keeps a processor busy.
//
// Deprecated: the findings of the call Why include it.
func Bottleneck(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	owner, _ := s.Parse(Owner(o))
	return freshlyObserved(s, owner, CPUBound)
}

func freshlyObserved(s *lifecycle.Scene, key api.Key, code string) []finding.Finding {
	return slices.DeleteFunc(slices.Clone(s.Observed(key)), func(f finding.Finding) bool { return f.Code != code || !s.Fresh(f) })
}

// The figures of [NamesUsed]. Each has names of the form NAME.NAMESPACE, separated by spaces.
//
// Deprecated: Use a finding's Names and RecentNames.
const (
	FigureNames  = "names"
	FigureRecent = "recent" // those that the pod has looked up in the last minutes
)

// MayInherit reports whether an object is a pod with a lease of its own, which a machine is likely to take from a silent one.
//
// Deprecated: A machine no longer needs to know that in advance.
func MayInherit(c lifecycle.Cluster, o *lifecycle.Object, machine string) bool {
	r := o.Results["container"]
	if !reported(o).HasFence() || o.Deleted || WaitsForMachine(o.Fields) || c.Member(r.Executor).Alive {
		return false
	}
	return machineOf(o) == machine || placeAgain(c, o).Machine == machine
}
