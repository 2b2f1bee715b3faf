// Gen generates the wire API's Go code from api/v1/starling.proto, and the eBPF objects, the reaper and the launcher
// from the C code below netstack/ipv4/fastpath and feature/containers. From Go source, it generates the lists of the rules of
// diagnosis, and the typed accessors of the kinds' fields. Its output is committed, so that a build needs only Go.
// The package's tests fail if the output is out of date.
package main
