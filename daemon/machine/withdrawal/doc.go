// Package withdrawal takes a machine out of the cluster while it can't write to its disk, and brings it back afterwards.
package withdrawal
