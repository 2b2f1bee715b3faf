// Package kinds lists the built-in kinds.
//
// Each kind is a package below this one, with its fields, rules, lifecycle and steps. To add a kind, write such a package and add it to
// [All].
//
// Some folders here are helpers, and not kinds: alias, fields, grace, host, level, schedule and selector. A project is a
// namespace, and project has the fields of its forks and updates.
package kinds
