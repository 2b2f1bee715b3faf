// Package diagnose collects the findings that a question needs, and has package explain answer it: for `peer why`, `peer doctor`, the
// overview, metrics and alerts. Start reading at [Inspector].
//
// The part in exposed*.go finds the credentials that the history has in clear text, and that are still in use.
//
// Nothing erases the history, so the only remedy is to change the credential. Its finding ends when no spec, config or secret of its
// namespace has it any longer. A finding never has the value.
//
// inquiry.go asks the machines for the facts that package loss needs, and returns its forecasts as the answer of the API.
//
// The part in tunnels*.go finds out on which side a tunnel between two machines fails. Start reading at [TunnelChecker.Faults].
//
// zones.go groups machines into places by their round trips, and suggests a zone label for each place.
package diagnose
