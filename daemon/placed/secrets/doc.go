// Package secrets reads the values of secrets and configs for this machine's pods, registries and certificates.
package secrets
