// Package dns01 publishes the TXT records with which a certificate authority validates hosts (RFC 8555, section 8.4).
//
// A [Publisher] finds the zone of each record, adds it through a [Provider], and waits until the zone's name servers have it.
package dns01
