package cli

import (
	"context"
	"io"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
)

// dashboardProgram implements [web.Program].
type dashboardProgram struct {
	c   *cli
	run runFunc
}

// runFunc runs a command line, and returns its exit code.
type runFunc func(ctx context.Context, c *cli, args []string) int

// Run implements [web.Program].
func (p dashboardProgram) Run(ctx context.Context, args []string, in io.Reader, out io.Writer) int {
	return p.run(ctx, p.c.fork(in, out), args)
}

// Spec implements [web.Program].
func (p dashboardProgram) Spec(ctx context.Context, key api.Key) (spec, base string, err error) {
	if base, err = headOf(ctx, p.c.conn, key); err != nil {
		return "", "", err
	}
	o, err := p.c.conn.getOne(ctx, client.KeyTo(key))
	if err != nil {
		return "", "", err
	}
	return text.ObjectYAML(&apiv1.Object{Key: o.GetKey(), Rev: o.GetRev(), Fields: o.GetFields()}), base, nil
}

// Parse implements [web.Program].
func (p dashboardProgram) Parse(ctx context.Context, spec string) ([]*apiv1.Edit, func(error) error, error) {
	files := []rawFile{{"spec", []byte(spec)}}
	specs, err := parseFiles(kindsFor(ctx, p.c.fork(nil, io.Discard).keys, files), files)
	return applyEdits(specs), func(err error) error { return located(err, specs) }, err
}
