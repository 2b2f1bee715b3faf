// Package devices finds the devices of this machine, in /dev and in CDI files, and gives the latter to containers.
package devices
