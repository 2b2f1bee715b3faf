//go:build !linux

package cli

func thisComputer() computer { return workstation{} }
