// Package volumes implements the commands of `peer volume`.
package volumes
