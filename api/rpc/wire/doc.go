// Package wire converts keys, times and errors to the form of the wire API (api/v1).
package wire
