// Package revisions finds the revisions of an object that a name or a time denotes. It does no I/O.
package revisions
