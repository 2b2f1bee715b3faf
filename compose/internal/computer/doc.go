// Package computer is the only way from a Compose project to the files and variables of the user's computer. Pasted text gets an
// [Access] that reaches none of them, so no setting needs a check of its own.
package computer
