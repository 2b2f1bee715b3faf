// Package advisor watches the deployments that this machine executes and that depend on measurements: those with spec.scale, and those
// whose new revision is judged by its failed requests. It gives its conclusions to the core as advice, and the core decides.
//
// A round is one measurement on all machines. Start reading at [Advisor]. scale.go and verdict.go have the decisions, which are pure
// functions of the rounds so far. Rounds are kept in memory, so a new executor begins without any.
package advisor
