// Package auth decides who may do what through the API.
//
// One table, in access.go, says for each call which kinds of callers may make it, and which right a user needs. A call without a row
// is refused. rights.go says which roles have a right. The [Gate] applies both to every call, and removes the objects that a user
// may not read from its answers.
//
// Some rights depend on the cluster's state, such as the one to edit a privileged pod. [Privileges] checks these.
//
// [Trail] writes the audit trail, and lists it for those who may read it. Package audit defines the records, which the core needs too.
package auth
