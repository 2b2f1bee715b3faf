// Package rules defines the rules that turn a machine's facts into findings. Each folder below it has the facts of one subject, as
// plain data, and the rules over them. Package facts collects the data.
//
// To add a rule, write a file that declares a variable of the type [Rule], and its fixture (see package rulestest). `make generate`
// then adds it to the set for its facts, and its code to the reference.
package rules
