// Package pressure keeps a machine's disks from filling up. [Monitor] reports a full disk or a container runtime that doesn't answer,
// and restarts the container that fills a disk. [Limiter] enforces resources.disk.
package pressure
