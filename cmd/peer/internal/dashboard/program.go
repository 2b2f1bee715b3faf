package dashboard

import (
	"context"
	"errors"
	"io"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/specs"
	"starling.dev/starling/cmd/peer/internal/web"
	"starling.dev/starling/compose"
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

// Translate implements [web.Program].
func (p dashboardProgram) Translate(ctx context.Context, in web.Input, namespace string) (t web.Translation, err error) {
	switch {
	case in.App != nil:
		return p.translateForm(ctx, *in.App)
	case in.Compose != nil:
		return p.translateCompose(ctx, *in.Compose)
	case compose.Is([]byte(in.Text)):
		return t, errors.New(`this is a Compose file; paste it under "New", "Compose file"`)
	}

	t.Edits, t.Locate, err = specs.Parse(ctx, p.c.Fork(nil, io.Discard).Keys, namespace, in.Text)
	return t, err
}

func (p dashboardProgram) translateForm(ctx context.Context, app web.App) (web.Translation, error) {
	t, err := translateApp(app)
	if err != nil {
		return t, err
	}

	objects, err := readExisting(ctx, p.c.Conn.Peer(), t.Edits[0].GetKey().GetNamespace())
	if err != nil {
		return t, err
	}
	objects.reuseLeftovers(&t)
	return t, nil
}

func (p dashboardProgram) translateCompose(ctx context.Context, in web.Compose) (web.Translation, error) {
	options := compose.Options{Name: in.Project, Profiles: in.Profiles, Without: in.Without}
	edits, project, err := specs.ParseCompose(ctx, p.c.Conn.Peer(), in.Text, in.Env, options, in.Prune)
	if err != nil {
		return web.Translation{}, err
	}
	return web.Translation{Edits: edits, Omitted: project.Omitted, Notes: project.Notes, Locate: client.AsError}, nil
}
