// Package present turns the core's objects, machines, plans and events into the messages of the wire API. It does no I/O.
package present
