// Package users sets the user and the groups of a container. Names are looked up in the files
// of its image. Start reading at [With].
package users
