// Package volumes has the operations on volumes that the commands share.
package volumes
