// Package usage measures the usage of a machine, its containers and its volumes, and adds that to the machine's history. It reads the
// kernel's files, and never calls containerd. Start reading at [Meter].
package usage
