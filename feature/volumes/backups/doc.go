// Package backups answers the API's questions about the backups of a volume, on the machine that opens their repository.
package backups
