// Package codec turns the structs that a step decides with into flat fields, and back.
//
// The log stores the flat form, and the engine hashes it. A step's logic sees only structs: one for its reads, and one for
// its outputs. [Paths] derives the step's Reads and Outputs from them, so it can't read a field that it has not declared.
//
// A tag gives each field its path, relative to the struct that holds it:
//
//	type reads struct {
//		Spec   fields.DeploymentSpec             // a [View] knows its own path
//		Paused bool              `path:"lifecycle.paused"`
//		Pods   map[int]podState  `path:"children"`                // children.0.state, …
//		Images map[string]string `path:"spec.containers.*.image"` // "*" is the key; by default it comes last
//	}
//
// A value is a string, a list of strings, a boolean, an integer, a time, a duration, a [CPU], [Bytes] or [Raw]. A field of the type
// api.Fields holds everything below its path. A struct without a tag adds no segment.
//
// Zero values are not written, and neither is anything in a struct that is zero, unless that is embedded. The option "always", as in
// `path:"ready,always"`, writes a zero value. An [Optional] tells zero from absent.
//
// The names and bytes of a step's reads are fixed for ever: if they changed, an upgrade would run the step again, and peers of two
// releases would disagree on whether it is done. So a new field must be absent until a new feature is used.
package codec
