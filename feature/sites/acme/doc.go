// Package acme orders certificates from an authority (RFC 8555), and keeps them in secrets. It proves control of a host
// with a DNS record, or on port 80. There, every machine's server for sites answers, with the thumbprint that it finds in the secret.
//
// Start with [Client.Certify]. The file plan.go decides when to order, and whether to accept a certificate for only some hosts.
package acme
