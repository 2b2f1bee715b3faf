// Package present turns the core's data into the messages of the wire API. It does no I/O.
package present
