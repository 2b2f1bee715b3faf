package host

import (
	"context"
	"time"
)

// Inspector is the part of a [Host] that knows more about containers than their status.
type Inspector interface {
	// Passes reports whether one run of a container is known to pass its startup and readiness probes.
	Passes(ctx context.Context, podID, container, generation string) bool
	// Declared returns the declarations of the image of the container with a [ContainerStatus.ID].
	Declared(ctx context.Context, id string) (Declared, error)
}

// Declared holds an image's VOLUME, HEALTHCHECK and EXPOSE, in the form of its configuration.
type Declared struct {
	Volumes      map[string]struct{}
	Healthcheck  Healthcheck
	ExposedPorts map[string]struct{} // as in 80/tcp
}

// Healthcheck is a check as Docker describes it. Zero values stand for Docker's defaults.
type Healthcheck struct {
	Test                           []string // CMD or CMD-SHELL, and the command
	Interval, Timeout, StartPeriod time.Duration
	Retries                        int64
}
