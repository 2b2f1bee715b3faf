// Package local has the commands that run a peer on this computer: up, join, install, leave, and the peer's helper processes.
// They need Linux. On other systems, [ThisComputer] offers stand-ins that say so.
package local
