// Package exemption defines the kind Exemption: the visible switch that keeps an earlier default for something that existed
// before an upgrade, because the new default could cut a running app off.
//
// A [Topic] is one such default, and has its own file. A [Use] is something that relies on it. The code that applies a default
// asks [Covers], and nothing else. Each topic has one Exemption in each namespace that has uses, and its deletion ends them.
//
// The first upgraded manager writes the exemption [Upgrade], which covers everything. Once all machines are upgraded, package
// exemptions replaces it with those that [Needed] returns. A cluster that began with this release has none.
package exemption
