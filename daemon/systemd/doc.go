// Package systemd installs the peer as a service.
//
// The unit, starling.service, is the same for the Debian package and for [Install]. A drop-in file adds the
// machine's own command line.
package systemd
