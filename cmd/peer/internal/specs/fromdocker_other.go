//go:build !linux

package specs

import (
	"context"
	"errors"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/deploy"
)

func (fromDocker) takeOver(context.Context, *command.Parts, deploy.Session, sources, string) error {
	return errors.New("--from-docker reads Docker's files; run it on the Linux machine whose Docker runs the project")
}
