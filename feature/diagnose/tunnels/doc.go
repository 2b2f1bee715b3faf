// Package tunnels finds out on which side a tunnel between two machines fails. Start reading at [Checker.Faults].
package tunnels
