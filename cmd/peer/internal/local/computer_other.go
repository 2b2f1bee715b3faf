//go:build !linux

package local

import "starling.dev/starling/cmd/peer/internal/command"

// ThisComputer returns the computer that runs the program.
func ThisComputer() command.Computer { return Workstation{} }
