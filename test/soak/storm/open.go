package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/sim/lab"
)

// open starts a lab with the apps. The caller must call closeStorm, also after an error.
func open(ctx context.Context, o options, seed uint64, evidence string) (s *storm, closeStorm func() error, err error) {
	c := &cluster{name: o.lab, program: o.program}
	var closers []func() error
	closeStorm = func() (err error) {
		if !o.keep {
			_, err = c.control("", "down")
		}
		for _, closeOne := range closers {
			err = errors.Join(err, closeOne())
		}
		return err
	}

	details, err := os.Create(filepath.Join(evidence, "details.txt"))
	if err != nil {
		return nil, closeStorm, err
	}
	closers = append(closers, details.Close)
	s = newStorm(c, seed, &report{out: os.Stdout, details: details}, filepath.Join(evidence, "witness", "socket"))
	s.short = o.short

	if err := os.Mkdir(filepath.Dir(s.witness.socket), 0o755); err != nil {
		return nil, closeStorm, err
	}
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: s.witness.socket})
	if err != nil {
		return nil, closeStorm, err
	}
	closers = append(closers, listener.Close)
	go s.witness.listen(listener)

	if err := c.up(ctx, evidence); err != nil {
		return nil, closeStorm, err
	}
	if !s.apply(1, strings.Join(s.firstSpecs(), "\n---\n")) {
		return nil, closeStorm, errors.New("the apps can't be applied")
	}
	if !s.deploy(1) {
		return nil, closeStorm, errors.New("the project can't be deployed")
	}
	return s, closeStorm, nil
}

func newStorm(c *cluster, seed uint64, r *report, socket string) *storm {
	v := &visitors{cluster: c, report: r, rows: map[string]map[string]time.Time{}, undone: map[string]time.Time{}}
	for _, app := range withData {
		v.rows[app] = map[string]time.Time{}
	}

	w := &witness{socket: socket, report: r, cgroups: regexp.MustCompile(`/starling-` + regexp.QuoteMeta(c.name) + `-(\d)/`)}
	return &storm{cluster: c, seed: seed, report: r, witness: w, visitors: v}
}

// up starts a new lab, and loads the image of the apps, which it builds in a directory.
func (c *cluster) up(ctx context.Context, dir string) (err error) {
	archive, err := buildImage(ctx, dir)
	if err != nil {
		return err
	}
	defer os.Remove(archive)

	for _, args := range [][]string{{"down"}, {"up", "--nodes", strconv.Itoa(machines), "--disk", "6Gi"}} {
		if _, err := c.control("", args...); err != nil {
			return err
		}
	}
	if c.Lab, err = lab.Open(lab.Config{Name: c.name, Program: c.program}); err != nil {
		return err
	}
	for _, m := range allMachines() {
		c.clients[m] = c.Client(m)
	}

	_, err = c.peer(1, "", "image", "load", "-f", archive)
	return err
}

func buildImage(ctx context.Context, dir string) (archive string, err error) {
	binary := filepath.Join(dir, filepath.Base(program))
	if err := testimage.Compile(ctx, ".", "./test/soak/storm/app", binary); err != nil {
		return "", err
	}
	defer os.Remove(binary)

	file, err := os.Create(binary + ".tar")
	if err != nil {
		return "", err
	}
	err = testimage.Build(ctx, file, testimage.Options{Ref: image, Binary: binary})
	return file.Name(), errors.Join(err, file.Close())
}

// watch starts the visitors, and follows the specs and the job, until the context ends.
func (s *storm) watch(ctx context.Context) {
	for _, m := range allMachines() {
		go s.watchSpecs(ctx, m)
		go s.watchRuns(ctx, m)
		for _, app := range served {
			go s.visitors.send(ctx, m, app)
		}
	}
}

// keepEvidence writes the peers' logs and the state of the cluster into a directory.
func (s *storm) keepEvidence(dir string) {
	files := map[string]string{}
	for _, m := range allMachines() {
		log, _ := os.ReadFile(s.Log(m))
		files[fmt.Sprintf("m%d.log", m)] = string(log)
	}
	for _, command := range []string{"status -o wide", "why --details", "events", "history", "volume ls -o wide", "get pods -o yaml"} {
		name, _, _ := strings.Cut(command, " ")
		files[name+".txt"], _ = s.peer(1, "", strings.Fields(command)...)
	}

	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			s.report.say("keep the evidence: %v", err)
		}
	}
}
