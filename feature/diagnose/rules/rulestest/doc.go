// Package rulestest runs the fixtures of rules.
//
// A rule's fixture is the transcript testdata/FACTS/CODE.txt, which `go test -rewrite` completes. It has both of two commands. `fires`
// takes facts in YAML, with the names of fields in lower case, and prints the findings. `quiet` changes a part of the facts of the last
// `fires`, and must give no finding.
package rulestest
