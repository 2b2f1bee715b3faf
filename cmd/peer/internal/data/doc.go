// Package data has the commands image, secret and volume.
package data
