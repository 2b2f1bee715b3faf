// Package oneoff keeps the pods of one-off commands.
//
// Such a pod is like one of an app, but its container only waits; the server runs the command in it as for `peer exec`. The machine
// that has the command's connection is the pod's holder. It creates the pod and deletes it (pods.go). If it can't, because its peer has
// ended, a sweep does (sweep.go). model.go chooses the spec that the pod is made from. A request may also
// bring an image, or a spec with volumes and secrets of its own (objects.go).
package oneoff
