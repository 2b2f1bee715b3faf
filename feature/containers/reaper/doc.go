// Package reaper is the first process of containers that ask for one. It passes signals to the program, collects
// orphans, and holds the program's standard input or terminal. In the pod of a one-off command it starts no program,
// and keeps the container alive. At a stop it passes SIGTERM on to all processes there, and waits for their end.
//
// containerd's own terminal is of no use: with it, the logger starts too late to add secrets to the environment.
//
// The reaper is a small static program in C (folder c), because each container has its own, and a Go process costs
// megabytes. `make generate` compiles it for each supported processor.
package reaper
