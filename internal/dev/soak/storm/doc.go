// Command storm runs random, overlapping operations and faults against a lab of four real peers. It needs root.
//
//	go run ./internal/dev/soak/storm -seeds 1,2,3 -for 20m
//
// Each round draws its steps from the seed (steps.go), and runs them at the same time: operations (operations.go) and faults
// (faults.go). Meanwhile visitors ask each app at each machine, and store rows. A request may fail only while something explains
// that, and for a stated time after it (outages.go).
//
// Then everything heals, and the operator undoes what is left. The cluster must come to rest (judge.go) with every acknowledged edit
// and row, and without leftovers or growth. Documented limits don't count: rows that a failover or a rollback with data sets aside,
// and conflicts between people's edits.
//
// With -short, failovers are quick, and leases short.
//
// Each step is printed as a line that begins with "step". The flag -schedule runs the steps of such a file instead, so delete lines to
// find the shortest sequence. The cluster's own choices and its timing don't repeat. With an even seed, the peer of m1 is never ended,
// so that its leaks add up.
package main
