// Package config defines the kind Config: values and files with a history, which containers use as
// environment variables or mounts. Start with [Kind].
package config
