// Package secrets carries out a person's commands about the values of a secret.
package secrets
