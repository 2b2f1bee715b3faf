// Package cli holds the commands of the program peer.
//
// A command talks to one peer through its Unix socket (package client), and prints the answer (package
// client/text). Start reading at root.go, which lists the commands; each has its own file. The commands share
// the parts in cli.go: a terminal, a connection with the global flags, a resolver of keys, and a completer.
// Exit codes are in exit.go. The commands that need Linux are in the files named *_linux.go, behind the
// interface in computer.go.
package cli
