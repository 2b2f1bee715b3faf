// Package usage measures what a machine, its containers and its volumes use, and adds that to the machine's history. It reads the
// kernel's files, and never calls containerd. Start reading at [Meter].
package usage
