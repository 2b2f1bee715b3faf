package versus

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/internal/syncs"
)

// Options holds the settings of a comparison.
type Options struct {
	// Rounds is how often everything is measured. Each figure is the median.
	Rounds int
	// Rest is how long the use of the processor at rest is measured.
	Rest time.Duration
	// Lasting is how long [Steady] runs.
	Lasting time.Duration
	// Turn is how long [Sites] sends requests to one proxy at a time.
	Turn time.Duration
	// Before is the path of another build of the program, which is measured too. Optional.
	Before string
	// Beside names the rivals of [Peers], with commas between them.
	Beside string
}

// image holds the program examples/hello.
const image = "localhost/hello:1"

// workshop is a temporary directory with the program and the archive of the image.
type workshop struct{ dir, peer, archive string }

func newWorkshop(ctx context.Context) (w workshop, err error) {
	if os.Geteuid() != 0 {
		return w, fmt.Errorf("start containers: %w; run this as root", os.ErrPermission)
	}
	w.dir, err = os.MkdirTemp("", "versus-")
	if err != nil {
		return w, err
	}
	w.peer = filepath.Join(w.dir, "peer")

	_, err = run(ctx, "", "make", "--silent", "build", "PROGRAM="+w.peer)
	if err == nil {
		w.archive, err = w.build(ctx, "./examples/hello", image)
	}
	if err != nil {
		w.remove()
	}
	return w, err
}

// build compiles a package into the directory, and returns the archive of an image with that program.
func (w workshop) build(ctx context.Context, pkg, ref string) (string, error) {
	program := filepath.Join(w.dir, filepath.Base(pkg))
	if err := testimage.Compile(ctx, ".", pkg, program); err != nil {
		return "", err
	}
	return w.pack(ctx, program, ref)
}

// pack returns the archive of an image with a static program.
func (w workshop) pack(ctx context.Context, program, ref string) (string, error) {
	archive := program + ".tar"
	return archive, command{w.peer}.run(ctx, "demo-image", program, "--out", archive, "--ref", ref)
}

func (w workshop) remove() { _ = os.RemoveAll(w.dir) } // the system cleans its temporary directory

// run runs a command with a text as its input, and returns its output.
func run(ctx context.Context, input string, words ...string) (string, error) {
	var complaints bytes.Buffer
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &complaints
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(words, " "), err, bytes.TrimSpace(complaints.Bytes()))
	}
	return string(out), nil
}

// certify writes key.pem and a self-signed certificate.pem into a directory. name is like DNS:example.test.
func certify(ctx context.Context, dir, name string) error {
	return command{"openssl"}.run(ctx, "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
		"-subj", "/CN="+labName, "-addext", "subjectAltName="+name, "-out", dir+"/certificate.pem", "-keyout", dir+"/key.pem")
}

func installed(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}

// command is the beginning of a command line.
type command []string

func (c command) with(words ...string) command { return slices.Concat(c, words) }

func (c command) run(ctx context.Context, words ...string) error {
	_, err := run(ctx, "", c.with(words...)...)
	return err
}

const (
	// pollEvery is the pause between two looks at a condition, and patience how long it may take to hold.
	pollEvery = 20 * time.Millisecond
	patience  = 5 * time.Minute
)

// until waits for a condition.
func until(ctx context.Context, what string, holds func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for !holds() {
		if !syncs.After(ctx, pollEvery) {
			return fmt.Errorf("wait until %s: %w", what, ctx.Err())
		}
	}
	return nil
}

// samples holds the values of several figures, by their names.
type samples map[string][]float64

func (s samples) add(name string, value float64) { s[name] = append(s[name], value) }

// String lists all values.
func (s samples) String() (text string) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		text += fmt.Sprintf("\n    %s: %.2f", name, s[name])
	}
	return text
}

func (s samples) sum(name string) (total float64) {
	for _, value := range s[name] {
		total += value
	}
	return total
}

// median returns 0 for a figure without values.
func (s samples) median(name string) float64 { return median(s[name]) }

func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

func progress(format string, args ...any) { fmt.Fprintf(os.Stderr, "  "+format+"\n", args...) }
