// Package namespace defines the kind Namespace: the limits of a namespace, which exists without one.
//
// The limits apply when people write. [WithDefaults] completes a spec, and [Check] refuses a change set that would exceed a quota.
// Nothing that runs is stopped for a quota. Package selector evaluates spec.machines.
package namespace
