// Package manual reads the project's Markdown pages for the tests that run, parse and validate their examples.
//
// blocks.go finds the code of a page. example.go says which of it a test runs, and how a page states the output.
package manual
