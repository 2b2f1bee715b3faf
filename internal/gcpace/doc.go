// Package gcpace adapts the pace of garbage collections to a peer's load.
//
// A collection scans everything in use, even if little of it has become garbage. By default, the runtime
// collects whenever as much was allocated as is in use. For a peer with few objects and many writes, that is
// many times a second. [Pace] lets a small heap grow further while the load lasts. [Trim] later returns
// unused memory to the system.
//
// During 30,000 writes into an empty cluster this takes 0.40 s of CPU time for collections instead of 0.62 s. A
// larger GOGC for all sizes would take 350 MiB with 100,000 pods.
package gcpace
