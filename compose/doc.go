// Package compose reads Compose files (https://compose-spec.io) as Starling's objects. Start at [Read].
//
// A project becomes a namespace, and a service a Deployment or a Job. The conversion takes each setting that it
// handles out of the service, and reports the rest as omitted. So a setting that it has never heard of is reported, too.
package compose
