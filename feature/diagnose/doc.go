// Package diagnose collects the findings that a question needs, and has package explain answer it: for `peer why`, `peer doctor`, the
// overview, metrics and alerts. Start reading at [Inspector].
//
// Other checks need more than one machine, or the history. [TunnelChecker] finds out on which side a tunnel fails. [ZoneAdvisor] groups
// machines into places by their round trips. [LossPlanner] asks the machines for the facts that package loss needs.
//
// [ExposureFinder] finds the credentials that the history has in clear text, and that are still in use. Nothing erases the history, so
// the only remedy is to change them. A finding never has the value.
package diagnose
