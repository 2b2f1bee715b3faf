// Package early puts off a process's first garbage collection. Import it for that effect, in package main only.
//
// The libraries allocate more at their initialisation than the runtime allows before it collects. Most commands end before they
// need a collection, which would take a sixth of their time. Only an init function runs soon enough to prevent it.
package early
