package digests

// FieldSupported is true in the status of each machine. Peers of version 0.4.0 lock no digest while some machine lacks it.
const FieldSupported = "status.loops.inventory.digests"
