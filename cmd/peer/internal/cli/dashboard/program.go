package dashboard

import (
	"context"
	"io"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/cli/specs"
	"starling.dev/starling/cmd/peer/internal/command"
)

// dashboardProgram implements [web.Program].
type dashboardProgram struct {
	c   *command.Parts
	run RunFunc
}

// RunFunc runs a command line, and returns its exit code.
type RunFunc func(ctx context.Context, c *command.Parts, args []string) int

// Run implements [web.Program].
func (p dashboardProgram) Run(ctx context.Context, args []string, in io.Reader, out io.Writer) int {
	return p.run(ctx, p.c.Fork(in, out), args)
}

// Spec implements [web.Program].
func (p dashboardProgram) Spec(ctx context.Context, key api.Key) (spec, base string, err error) {
	return specs.Text(ctx, p.c.Conn, key)
}

// Parse implements [web.Program].
func (p dashboardProgram) Parse(ctx context.Context, spec string) ([]*apiv1.Edit, func(error) error, error) {
	return specs.Parse(ctx, p.c.Fork(nil, io.Discard).Keys, spec)
}
