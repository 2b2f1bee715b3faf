// Package keeper lets many long jobs that outlive the peer share one process, because each Go process costs megabytes.
//
// A job begins as a process of its own, such as the logger that containerd starts for a container. That process hands
// the job to a keeper, and starts the keeper if none runs (delegate.go). It then replaces itself with a placeholder: a
// shell that costs about 0.1 MB (placeholder.go). The placeholder
//
//   - holds the job's files open, so a container can write to its pipes while there is no keeper;
//   - passes SIGTERM on to the job, and exits when the job has ended, as the job's own process would;
//   - starts the program again if the keeper dies, which passes the job to a new keeper.
//
// So there is no stored state, and the peer takes no part. The keeper ends with its last job (serve.go).
// Nothing replaces a killed placeholder: when the keeper ends too, the container gets SIGPIPE at its next line.
//
// Starting the whole program only to delegate a job is expensive. While a keeper runs, a launcher of 2 kB in C does that
// instead (launcher.go, folder c). `make generate` compiles it.
//
// Each file of the program has its own keeper. After an upgrade, running jobs stay with the old one, and the messages
// between the processes need no compatibility.
package keeper
