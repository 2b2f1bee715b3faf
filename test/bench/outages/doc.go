// Package outages measures a shop's failed requests and lost rows in maintenance and in faults.
//
// [Open] starts the shop in a lab of its own, and [Shop.Run] takes it through one of the [Events] while streams of requests visit it.
// [Target.Misses] judges the result. It needs root, and Debian's package postgresql, which the database's container mounts.
//
// [Failover] measures how soon pods with a short grace are back after a power cut.
package outages
