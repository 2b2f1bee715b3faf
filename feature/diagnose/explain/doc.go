// Package explain turns an object's lifecycle graph, the findings and a time into the answer of `peer why`. It is pure, and
// knows no kind: each kind adds its own findings and words through its [lifecycle.Explainer].
//
// An answer has two parts. The cause is the step that holds the object up, if any. The findings are its other harms, and those of the
// objects that do its work. graph.go has the dependencies, trace.go follows a harm along them to its deepest cause, and fold.go groups
// the problems that share one.
package explain
