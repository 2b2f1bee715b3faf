// Package users adds, changes and describes users and tokens. Package identity stores them, and package auth says what their roles
// may do. Start reading at [Change].
package users
