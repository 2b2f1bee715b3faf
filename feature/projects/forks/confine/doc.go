// Package confine changes the edits of a fork's objects, so that the fork can't act outside itself.
//
// Every change set for a fork passes [Edits]. The log therefore holds only specs that the fence covers, and no loop
// needs to know about forks. [Fork.Edit] does the same for one object; workload.go and site.go list the changes by kind.
//
// The fence of its traffic is elsewhere; see package forks.
package confine
