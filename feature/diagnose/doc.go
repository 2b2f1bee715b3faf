// Package diagnose collects the findings that a question needs, and has package explain answer it: for `peer why`, `peer doctor`, the
// overview, metrics and alerts. Start reading at [Inspector].
package diagnose
