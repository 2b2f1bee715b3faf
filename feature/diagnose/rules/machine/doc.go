// Package machine judges a machine's links to the others, its resolvers and its load.
package machine
