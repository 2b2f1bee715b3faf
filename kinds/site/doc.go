// Package site defines the kind Site: HTTP and HTTPS by host and path.
//
// [Kind] returns its loop, which checks that the routes lead to existing services, and orders certificates.
package site
