package versus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// The figures of Starling alone.
const (
	rollSpread       = "10 replicas on three machines are rolled"
	rollSpreadProbed = "10 replicas on three machines are rolled, with a probe"
	deployServes     = "a one-line change serves after `peer deploy`"
	deployReturns    = "`peer deploy` returns"
)

// spread measures what has no counterpart in the other systems, in a lab of three machines.
func (s starling) spread(ctx context.Context, w workshop, archive string, into samples) (err error) {
	s.nodes = small
	defer func() { err = errors.Join(err, s.stop(context.WithoutCancel(ctx))) }()
	if err := s.start(ctx, archive); err != nil {
		return err
	}

	t := experiment{system: s, samples: into}
	if err := t.roll(ctx, rollSpread, service{name: "ten", replicas: 10}); err != nil {
		return err
	}
	if err := t.roll(ctx, rollSpreadProbed, service{name: "probed", replicas: 10, probed: true}); err != nil {
		return err
	}
	return s.redeploy(ctx, w, into)
}

// dockerfile is for a list of arguments. It copies itself, so that a change of that line makes a new layer.
const dockerfile = "FROM scratch\nCOPY app " + application + "\nEXPOSE 8080\nENTRYPOINT [\"" + application + "\"]\n" +
	"COPY Dockerfile /\nCMD %s\n"

// redeploy deploys a Dockerfile, and measures the next deploy, which includes the build.
func (s starling) redeploy(ctx context.Context, w workshop, into samples) error {
	dir, err := os.MkdirTemp(w.dir, "")
	if err != nil {
		return err
	}
	source, storage := filepath.Join(dir, "source"), filepath.Join(dir, "storage.conf")
	err = errors.Join(
		os.Mkdir(source, 0o700),
		os.Link(filepath.Join(w.dir, "app"), filepath.Join(source, "app")),
		os.WriteFile(storage, fmt.Appendf(nil, "[storage]\ndriver = 'vfs'\nrunroot = '%s/run'\ngraphroot = '%[1]s/root'\n", dir), 0o600),
	)
	if err != nil {
		return err
	}

	var took time.Duration // by the last deploy
	peer := command{"env", "CONTAINERS_STORAGE_CONF=" + storage}.with(s.first()...)
	deploy := func(ctx context.Context, app service) error {
		if err := os.WriteFile(filepath.Join(source, "Dockerfile"), fmt.Appendf(nil, dockerfile, app.argumentList()), 0o600); err != nil {
			return err
		}
		began := time.Now()
		err := peer.run(ctx, "deploy", source, "--name", app.name, "--builder", "podman")
		took = time.Since(began)
		return err
	}

	app := service{name: "built", replicas: 1}
	if err := deploy(ctx, app); err != nil {
		return err
	}
	at, err := s.expose(ctx, app.name)
	if err != nil {
		return err
	}
	err = rollout{deployServes, app, at, deploy}.measure(ctx, into)
	into.add(deployReturns, took.Seconds())
	return err
}
