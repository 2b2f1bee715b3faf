// Package textfile reads files as editors and shells save them, within a limit, and parses JSON and YAML. It is pure.
package textfile
