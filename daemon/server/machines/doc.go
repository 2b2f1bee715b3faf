// Package machines changes who belongs to a cluster: it invites, removes and demotes machines, and resets the voters.
package machines
