//go:build !amd64 && !arm64

package oci

import "errors"

func replaceWithWait(int) error { return errors.ErrUnsupported }
