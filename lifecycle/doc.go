// Package lifecycle decides how objects go through their lifecycles.
//
// A [Loop] declares steps. Each [Step] declares which fields it reads and writes, its order and its
// requirements. From these declarations the package derives the owner of each field, the steps that
// an edit runs again, the plan, and the reason why an object is not ready.
//
// [NewGraph] compiles the loops of a kind into a [Graph], and [Graph.Evaluate] decides which steps
// must run now. Start reading there. Both are pure: they read no clock and start nothing. Package
// peer/engine runs the steps that an evaluation returns.
//
// # Rules of an evaluation
//
//   - Steps run in the order of the graph, and are undone in reverse order.
//   - A pod that moves stops on its old machine only after the new one has admitted it and fetched its
//     image. If the new machine refuses, nothing was stopped.
//   - A pod that fits on no machine is still restarted where it runs, unless that would apply an edit.
//   - A step that another one only wants, or that is only ordered before it, may fail.
//   - A feedback read runs a step at most eight times per edit by default, then with backoff. The
//     executor counts, so a new executor allows a few more runs.
//   - The verdict is the worst state of what the goal requires: blocked, silent, failed, progressing.
package lifecycle
