// Package install writes the small programs that the peer carries, and their settings, to files.
package install
