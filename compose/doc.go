// Package compose reads Compose files (https://compose-spec.io) as Starling's objects. Start at [Read].
//
// A project becomes a namespace, and a service a Deployment or a Job. The stages of the conversion are in convert.go, and those
// of one service in service.go. They take each value that they use out of the service, and settings.go reports the rest as omitted.
// So a setting that they have never heard of is reported, too.
package compose
