package rules

import (
	"cmp"

	"starling.dev/starling/lifecycle/finding"
)

// Rule judges facts of the type F. The generator reads the first three fields, so they must be literals. Code may also be a
// constant that is named like its value.
type Rule[F any] struct {
	// Kind is the kind under which the reference lists the code.
	Kind string
	Code string
	// Means is the code's text in the reference, with all thresholds. It is "" if the code is documented elsewhere.
	Means string
	// Judge is a pure function. Its findings get the rule's code. They are notices, unless a harm has another severity.
	Judge func(F) []finding.Finding
}

// Set holds all rules over one type of facts.
type Set[F any] []Rule[F]

// Judge applies all rules to some facts.
func (s Set[F]) Judge(facts ...F) (list []finding.Finding) {
	for _, one := range facts {
		for _, rule := range s {
			for _, f := range rule.Judge(one) {
				f.Code, f.Severity = rule.Code, cmp.Or(f.Severity, finding.Notice)
				if f.Layer != finding.Harm {
					f.Severity = finding.Notice
				}
				list = append(list, f)
			}
		}
	}
	return list
}
