//go:build !linux

package upgrade

import "syscall"

// endsWithParent is never called: peers run only on Linux, and other systems use only [Cluster].
func endsWithParent() *syscall.SysProcAttr { return nil }
