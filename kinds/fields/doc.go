// Package fields has typed accessors for the spec, the lifecycle and the status of the built-in kinds. `make generate` writes them from
// the kinds' tables.
//
// An accessor is a view of flat fields, which it does not copy:
//
//	fields.PodSpec(o.Fields).Containers().Get("app").Resources().Memory()
//
// A field that is absent reads as zero, and a method such as HasMemory tells the two apart. Objects and the reads of steps have
// each Default filled in, but not the defaults that a table only describes as Computed.
package fields
