// Package device matches the devices that a container asks for with those that a machine reports. It is pure, so that the
// scheduler, Compose and the container runtime decide alike.
//
// A device is either a path below /dev, or has a name of the Container Device Interface (CDI), such as nvidia.com/gpu=0. The part
// before the equals sign is its kind, which consists of a vendor and a class.
package device
