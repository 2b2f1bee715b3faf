package config

import (
	"fmt"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

const (
	// Takeover is the name of the config in which `peer deploy --from-docker` records its work on a project.
	Takeover = "compose-takeover"
	// FieldStage is the field of that config with the takeover's stage.
	FieldStage = "spec.values.stage"
	// StageShakedown is the stage in which Docker's containers are stopped, and the host ports of the namespace are still closed.
	StageShakedown = "trial"
)

// ClosesPorts reports whether a config keeps the host ports of its namespace closed.
func ClosesPorts(o *lifecycle.Object) bool {
	return o.Key.Name == Takeover && !o.Deleted && o.Fields.String(FieldStage) == StageShakedown
}

var unfinishedDoc = finding.Doc{
	Code:  "TakeoverUnfinished",
	Means: "`peer deploy --from-docker` has begun to stop Docker's containers, and has not opened the project's ports yet.",
}

func findings(_ *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	return unfinishedTakeover(of.Object)
}

func unfinishedTakeover(o *lifecycle.Object) []finding.Finding {
	if !ClosesPorts(o) {
		return nil
	}
	return []finding.Finding{{
		Code: unfinishedDoc.Code, Severity: finding.Warning,
		Sentence: fmt.Sprintf("the ports of %s are closed until its takeover from Docker ends", o.Key.Namespace),
		Remedy:   finding.Advise("If `peer deploy --from-docker` was interrupted, repeat it. Don't start Docker's containers yourself."),
	}}
}

// closedByTakeover reports a workload that visitors can't reach yet. Only the config warns, so a project sends one alert.
func closedByTakeover(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	o := of.Object
	record, exists := s.Cluster.Object(Key(o.Key.Namespace, Takeover))
	if !exists || len(o.Fields.Keys("spec.containers")) == 0 || o.Fields.Has("spec.parent.object") {
		return nil
	}

	list := unfinishedTakeover(record)
	for i := range list {
		list[i].Severity = finding.Notice
	}
	return list
}
