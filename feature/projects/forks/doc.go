// Package forks makes, changes and ends the forks of projects. [Forker.Fork] lists the stages, and package confine adapts the specs.
//
// A fork is one change set. Its data is copied first, under the names of its volumes, so an interruption leaves no part of a fork.
package forks
