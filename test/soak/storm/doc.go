// Command storm runs random, overlapping operations and faults against a lab of four real peers. It needs root.
//
//	go run ./test/soak/storm -seeds 1,2,3 -for 20m
//
// Each round draws its steps from the seed (steps.go), and runs them at the same time: operations (operations.go) and faults
// (faults.go). Meanwhile visitors ask each app at each machine, and store rows. A request may fail only while something explains
// that, and for a stated time after it (outages.go).
//
// Then everything heals, and the operator undoes what is left. The cluster must come to rest (judge.go) with every acknowledged edit
// and row, and without leftovers or growth. Documented limits don't count: rows that a failover or a rollback with data sets aside,
// and conflicts between people's edits.
//
// The exit codes of commands must fit their results:
//
//   - Two people deploy one project through different machines (deploys.go). After exit code 0, both of its apps have run that
//     version, and no earlier one is in force. Without a fault, only a deploy that another has replaced may fail. At rest, the project
//     has the specs of exactly one version, or is reported as mixed.
//   - A fork of the project lasts as long as each successful command has said, and its end deletes nothing else (forks.go).
//   - After a successful rollback with data, a row from after the snapshot is gone (restores.go).
//   - A job starts at most once for each scheduled time, and a run that has succeeded stays so (runs.go).
//
// With -short, failovers are quick, and leases short.
//
// Each step is printed as a line that begins with "step". The flag -schedule runs the steps of such a file instead, so delete lines to
// find the shortest sequence. The cluster's own choices and its timing don't repeat. With an even seed, the peer of m1 is never ended,
// so that its leaks add up.
package main
