// Command bench measures Starling, compares it with other systems and with its targets, and prints one table.
// Run it with `go run ./test/bench [PART…]`; without arguments it runs all parts. Start reading at main.go,
// which lists them. README.md has their methods and figures.
package main
