// Package forks makes, changes and ends the forks of projects. [Forker.Fork] lists the stages, and package confine adapts the specs.
//
// A fork is one change set. Its data is copied first, under the names of its volumes, so an interruption leaves no part of a fork.
//
// Package confine limits a fork's specs. Each machine fences its traffic: daemon/network/fences.go reads the forks,
// netstack/policy/fence.go plans the rules, and the files fence.go of netstack/linux/policies and netstack/dns enforce them.
package forks
