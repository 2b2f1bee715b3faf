// Package data has the command lines of image, secret and volume. Packages secrets and volumes have the operations behind the last two,
// which other commands share.
package data
