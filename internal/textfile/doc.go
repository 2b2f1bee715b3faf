// Package textfile reads files as editors and shells save them, within a limit. It is pure.
package textfile
