package volume

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// The codes of the findings that a volume's home observes.
const (
	AlmostFull = "VolumeAlmostFull"
	Contents   = "VolumeContents"
)

// dataSetAside is the code of the data that a machine keeps until a person discards it.
const dataSetAside = "DataSetAside"

// setAside reports the data of a volume that was set aside, on any machine. It skips the data that [lostWrites] leads to.
func setAside(s *lifecycle.Scene, v State) (list []finding.Finding) {
	for _, f := range s.Observed(v.Key) {
		if f.Code != dataSetAside || v.hasLostWrites(f.Version) {
			continue
		}
		list = append(list, finding.Finding{
			Object: v.Key, Code: dataSetAside, Severity: finding.Notice, Machine: f.Machine, Remedy: f.Remedy,
			Sentence: fmt.Sprintf("%s; that data is %s old", f.Sentence, s.Ago(f.Since)),
		})
	}
	return list
}

// historyLimited is the code of a history that gets fewer snapshots than it should.
const historyLimited = "HistoryLimited"

// limitedHistory reports the findings of a volume's home about its history.
func limitedHistory(s *lifecycle.Scene, v State) (list []finding.Finding) {
	for _, f := range s.Observed(v.Key) {
		if f.Code == historyLimited && f.Machine == v.Home() {
			list = append(list, finding.Finding{
				Object: v.Key, Code: historyLimited, Severity: finding.Notice, Machine: f.Machine, Remedy: f.Remedy,
				Sentence: f.Sentence,
			})
		}
	}
	return list
}

// observedAtHome returns a fresh finding of a volume's home.
func observedAtHome(s *lifecycle.Scene, o *lifecycle.Object, code string) (finding.Finding, bool) {
	for _, f := range s.Observed(o.Key) {
		if f.Code == code && f.Machine == Of(o).Home() && s.Fresh(f) {
			return f, true
		}
	}
	return finding.Finding{}, false
}

// contentsIfFull says what takes the space of a volume that has little left.
func contentsIfFull(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	contents, known := observedAtHome(s, of.Object, Contents)
	_, almost := observedAtHome(s, of.Object, AlmostFull)
	isFull := func(step lifecycle.StepState) bool { return step.Code == api.VolumeFull }
	if !known || (!almost && !slices.ContainsFunc(of.Eval.Steps, isFull)) {
		return nil
	}

	f := finding.Hint(Contents, contents.Sentence, finding.Remedy{})
	f.Object = of.Object.Key
	return []finding.Finding{f}
}

// describeContents returns a clause with the size of a volume's files, unless a finding has it.
func describeContents(s *lifecycle.Scene, of lifecycle.Subject) []string {
	contents, known := observedAtHome(s, of.Object, Contents)
	if !known || contentsIfFull(s, of) != nil {
		return nil
	}
	return []string{contents.Figures["contents"]}
}
