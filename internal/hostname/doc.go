// Package hostname converts between the two spellings of a host: bücher.example for people, and xn--bcher-kva.example for programs.
package hostname
