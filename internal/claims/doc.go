// Package claims lists a peer's claims on its machine: ports, address ranges, sysctls, links, packages and a kernel.
//
// The machine has an owner and other programs, so each entry also says what happens if the peer can't get it. The code that
// takes a thing, `peer doctor`, `peer machine add` and docs/reference/machine.md all read it from here.
package claims
