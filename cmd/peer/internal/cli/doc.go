// Package cli assembles the commands of the program peer, and runs a command line. Start reading at root.go, which lists them.
//
// The commands are in the packages beside this one, by subject, and each has its own file. A command talks to one peer
// through package client, and prints the answer with client/text. The tests here run whole command lines against a fake peer.
package cli
