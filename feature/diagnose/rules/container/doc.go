// Package container has the facts about a machine's containers, and the rules over them. The rules quote a program's output,
// and never interpret it.
package container
