// Package testimage builds the small image that the demo and the tests run, so that they
// need neither a registry nor an image builder. Start reading at [Build].
//
// The image contains one static program and the few files in /etc that are needed to look
// up a user. The same input produces the same image, byte for byte.
package testimage
