// Package linuxtest provides a machine in its own network namespace, with pods connected as in
// production. Tests of package linux's subpackages use it.
package linuxtest
