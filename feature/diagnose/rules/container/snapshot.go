package container

import (
	"time"
)

// Snapshot describes a running container at one look. A part that the look has not read is zero, and fires no rule.
type Snapshot struct {
	Ref
	// Age is the time since it started or woke.
	Age time.Duration
	// CPU (thousandths of a core) and Memory (bytes) are its limits; 0 means no limit.
	CPU, Memory int64
	// Alone says that its pod runs no other container, Job that it does the work of a job, and Init that it has the role init.
	Alone, Job, Init bool

	// These parts are read periodically.
	Kernel  Kernel
	Network Network
	Lock    Lock

	// These parts are costly, and are read for `why`.
	Output  Output
	Mounts  []Mount
	Values  []Value
	Overrun Overrun
	Freezes Freezes
}

// Kernel holds the state of a container's cgroup and processes.
type Kernel struct {
	// Kills counts the processes that were killed for lack of memory. AtMemoryLimit says that its own limit was reached.
	Kills         Events
	AtMemoryLimit bool
	// Unreclaimable is the memory in bytes that no file backs.
	Unreclaimable int64
	// Throttled is the share of the last minute in which it used up its CPU quota. Refaults is the number of evicted pages that it read
	// again in each second of that minute.
	Throttled, Refaults float64

	FailedForks             Events
	Processes, MaxProcesses int64
	// OpenFiles is that of the process that is nearest to its limit.
	OpenFiles Capacity
	Tmpfs     []Tmpfs

	Frozen bool
	// StoppedPID is its main process if a signal has stopped that, or 0.
	StoppedPID int
}

// Events is a counter of the kernel.
type Events struct {
	Count uint64
	// Age is the time since the count last grew.
	Age time.Duration
}

func (e Events) recent() bool { return e.Count > 0 && e.Age < 5*time.Minute }

// Capacity is a limited amount. A total of 0 means no limit.
type Capacity struct{ Total, Free int64 }

// Exhausted reports whether at most 5 % are free.
func (c Capacity) Exhausted() bool { return c.Total > 0 && c.Free <= c.Total/20 }

// Tmpfs is a file system in memory.
type Tmpfs struct {
	// Field is its mount in the spec, or "" for the default /dev/shm.
	Field, Path   string
	Bytes, Inodes Capacity
}

// Network describes a container's connections. Only one container of a pod has the counters of their common namespace.
type Network struct {
	// Overflows counts the connections that found a full accept queue.
	Overflows  Events
	Unanswered Unanswered
	// Vacant is an address of the cluster in its spec that belongs to nothing, or "". VacantIn names the place, as in "variable DB".
	Vacant, VacantIn string
}

// Unanswered describes a series of connections whose first packets got no answer.
type Unanswered struct {
	// Repeats counts the first packets that were sent again, and Destinations those that were silent at the last look.
	Repeats      uint64
	Destinations int
	// To is the address and port of one of them, preferably in the cluster. Lasted is the time between its first and last sighting.
	To     string
	Lasted time.Duration
	// Server is the workload or service with that address, or "". Machines has the other machines that run its pods.
	Server   string
	Machines []string
	// Sleeps says that the server's pods may sleep, so that its connections wait while they wake.
	Sleeps bool
	// Link is a link of the machine whose subnet has that address, unless it is the uplink.
	Link string
}

// Output holds selected lines of a container.
type Output struct {
	// Errors has the latest lines that look like errors, the newest first.
	Errors []Line
	Last   Line
	// LogFile is the path of a log that it has lately written outside of its mounts, and LogError the last error in that, masked.
	LogFile, LogError string
}

// Line is a line of output.
type Line struct {
	// Text is masked. It is "" if the line must be withheld.
	Text string
	// Count is the number of lines that differ from it only in numbers. First is the time of the first, and Age that since the last.
	Count int
	First time.Time
	Age   time.Duration
}

// Mount describes the files at one of a container's mounts.
type Mount struct {
	// Path is its path in the container.
	Path string
	// Hidden names files of the image that it hides. Unopened has the paths of its config's or secret's files that nothing has opened.
	Hidden, Unopened []string
	// EmptySource is the machine's directory that it mounts, if that is empty.
	EmptySource string
}

// Value describes a variable that refers to configs or secrets, without its content.
type Value struct {
	Variable string
	// Sources lists the references, each as in "the value token of secret/api".
	Sources []string
	// Lines counts its lines, and is 0 if it is empty. FinalBreak says that a reference has put a line break at its end.
	Lines      int
	FinalBreak bool
}

// Lock is a file lock that a container is waiting for.
type Lock struct {
	// Path is that of the file, or "" if it is unknown.
	Path string
	// PID is the process that has the lock, and Holder its container, if it is in one.
	PID    int
	Holder Ref
}

// Overrun describes a container's last stop, if that ended with SIGKILL.
type Overrun struct{ Grace, Age time.Duration }

// Freezes describes how a pod was frozen because its lease had run out. Only one container of a pod has them, and none during a freeze,
// which the step ready reports.
type Freezes struct {
	Count int
	// Lasted is the length of the last one, and Age the time since its end.
	Lasted, Age time.Duration
}
