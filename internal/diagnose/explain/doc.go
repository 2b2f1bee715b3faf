// Package explain turns an object's lifecycle graph, the findings and a time into the answer of `peer why`. It is pure, and
// knows no kind: each kind adds its own findings and words through its [lifecycle.Explainer].
//
// An answer has two parts. The cause is the step that holds the object up, if any. The findings are its other problems,
// with the object or with those that do its work.
package explain
