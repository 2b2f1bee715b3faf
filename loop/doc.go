// Package loop is a library for custom loops: programs that add steps to the lifecycle of a kind. A program
// attaches to the peer of its machine, which calls it with one object at a time.
//
// A [Loop] declares its steps. [Run] attaches it and serves its calls until the context ends, and attaches
// again whenever the peer restarts. A step receives only the fields that it reads. It returns the fields that
// it declares as outputs, below status.loops.NAME. A step must be idempotent: it is called again after a
// restart, and whenever a field that it reads changes.
//
// A loop has to run on every machine whose objects need it. While it isn't attached, its steps wait, and `peer
// why` says on which machine. Start with examples/loops/audit, which is a complete program, and
// docs/guide/extending.md.
package loop
