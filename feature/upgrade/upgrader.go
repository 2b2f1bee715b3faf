package upgrade

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"

	"starling.dev/starling/internal/fsync"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/upgrade/release"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
)

// ErrProbation ends a peer that is ready to try a new program. [Process.Run] continues from there.
var ErrProbation = errors.New("a new program is ready for its probation")

// state is what a machine remembers of its last upgrade. The old and the new program both read it.
type state struct {
	Request
	Phase, Reason string
	Before        *apiv1.HealthResponse `json:",omitempty"`
}

func stateFile(data string) string { return filepath.Join(data, Dir, "state.json") }

// load returns the zero state if there was no upgrade.
func load(data string) (s state) {
	raw, _ := os.ReadFile(stateFile(data))
	_ = json.Unmarshal(raw, &s)
	return s
}

func (s state) save(data string) error {
	raw, err := json.Marshal(s)
	dir := filepath.Join(data, Dir)
	if err = cmp.Or(err, os.MkdirAll(dir, 0o700)); err != nil {
		return err
	}
	return fsync.Replace(stateFile(data), raw)
}

// maxReason limits the reason for a failure, which becomes part of the machine's status. It counts characters.
const maxReason = 400

// ended returns the state after an upgrade that ended with err.
func (r Request) ended(err error) state {
	if err != nil {
		return state{Request: r, Phase: Failed, Reason: fmt.Sprintf("%.*s", maxReason, strings.ToValidUTF8(err.Error(), "?"))}
	}
	return state{Request: r, Phase: Done}
}

// Config connects an Upgrader to its peer. All fields but Accept are required.
type Config struct {
	Releases
	Process       Process
	Self, Version string // this machine's name, and the running version
	// Machines returns the members. It may return none while this machine is not waiting for an upgrade.
	Machines func(context.Context) []Machine
	// Turned returns a channel that is closed when the cluster's state may have changed.
	Turned func() <-chan struct{}
	// Sources returns the archive of a release from each of the other machines.
	Sources func(context.Context, *apiv1.Release) iter.Seq[io.Reader]
	Health  func(context.Context) (*apiv1.HealthResponse, error)
	// Changed is called when the result of Report has changed.
	Changed func()
	Log     *slog.Logger
	// Accept fails if a program, whose signature is valid, must not be tried.
	Accept func(ctx context.Context, program string) error
}

// Upgrader is the part of a peer that waits for its machine's turn, and prepares the probation.
type Upgrader struct {
	cfg   Config
	state atomic.Pointer[state]
}

// New returns an Upgrader that knows the result of the last upgrade.
func New(cfg Config) *Upgrader {
	s := load(cfg.Data)
	switch {
	case s.Phase != Checking || cfg.Process.role == roleProbation:
	case s.To == cfg.Version:
		s = s.ended(nil)
	default:
		s = s.ended(errors.New("the peer or its machine stopped during the check"))
	}
	u := &Upgrader{cfg: cfg}
	u.state.Store(&s)
	return u
}

// Report returns the state of the last upgrade, for the machine's status.
func (u *Upgrader) Report() host.Upgrade {
	s := u.state.Load()
	return host.Upgrade{Request: s.Number, Phase: s.Phase, Reason: s.Reason}
}

// Run waits until the context ends, or until it returns ErrProbation.
func (u *Upgrader) Run(ctx context.Context) error {
	u.cfg.remove("*.part") // left by a crash
	if !u.cfg.Process.Restarted() && u.state.Load().Phase == Failed {
		_ = os.Remove(u.cfg.Process.candidate()) // left by a power cut
	}
	for syncs.After(ctx, interval) {
		turned := u.cfg.Turned()
		r, due := u.due(ctx)
		if !due {
			syncs.Await(ctx, turned)
			continue
		}
		err := u.prepare(ctx, r)
		if errors.Is(err, ErrProbation) {
			return err
		}
		_ = os.Remove(u.cfg.Process.candidate())
		if err != nil && ctx.Err() == nil {
			s := r.ended(err)
			u.cfg.Log.Warn("the upgrade failed", "to", r.To, "error", errors.Join(err, s.save(u.cfg.Data)))
			u.state.Store(&s)
			u.cfg.Changed()
		}
	}
	return nil
}

// due returns this machine's request if its turn has come. The machine's status may lag, so due checks the facts too.
func (u *Upgrader) due(ctx context.Context) (Request, bool) {
	all, last := u.cfg.Machines(ctx), u.state.Load()
	i := slices.IndexFunc(all, func(m Machine) bool { return m.Name == u.cfg.Self })
	if i < 0 {
		return Request{}, false
	}
	m := all[i]
	_, waits := m.waitsFor(all)
	return m.Request, m.Phase == Waiting && !waits && m.From == u.cfg.Version && m.Number != last.Number && last.Phase != Checking
}

// prepare installs the candidate and measures the baseline. It returns nil if the request no longer applies by then.
func (u *Upgrader) prepare(ctx context.Context, r Request) error {
	if err := u.fetch(ctx, &apiv1.Release{Version: r.To, Arch: runtime.GOARCH, Digest: r.Digest}); err != nil {
		return err
	}
	if err := u.runs(ctx, r); err != nil {
		return err
	}
	first, err := u.cfg.Health(ctx)
	if err != nil {
		return err
	}
	for left := r.Check / 2; left > 0; left -= interval {
		if now, due := u.due(ctx); due && now != r || !syncs.After(ctx, min(left, interval)) {
			return nil
		}
	}
	second, err := u.cfg.Health(ctx)
	if now, due := u.due(ctx); err != nil || !due || now != r {
		return err
	}
	return cmp.Or(state{Request: r, Phase: Checking, Before: baseline(first, second)}.save(u.cfg.Data), ErrProbation)
}

// fetch makes a release the candidate. It asks the other machines if this one has no sound archive.
func (u *Upgrader) fetch(ctx context.Context, id *apiv1.Release) error {
	err := u.unpack(id)
	if err == nil {
		return nil
	}
	for archive := range u.cfg.Sources(ctx, id) {
		_, failed := u.cfg.Add(archive)
		if failed == nil {
			failed = u.unpack(id)
		}
		if err = failed; err == nil {
			break
		}
	}
	if api.CodeOf(err) == api.NotFound {
		return fmt.Errorf("no reachable machine has %s; pass that file to `peer upgrade`", release.ID{Version: id.GetVersion(), Arch: id.GetArch()}.File())
	}
	return err
}

func (u *Upgrader) unpack(id *apiv1.Release) error {
	archive, err := u.cfg.Open(id)
	if err != nil {
		return err
	}
	defer archive.Close()
	path := u.cfg.Process.candidate()
	err = fsync.ReplaceWith(path, func(w io.Writer) error {
		signed, err := u.cfg.extract(w, archive)
		if want := (release.ID{Version: id.GetVersion(), Arch: id.GetArch()}); err == nil && signed != want {
			return fmt.Errorf("the archive is signed as %s; pass %s to `peer upgrade`", signed, want.File())
		}
		return err
	})
	if err != nil {
		return err
	}
	return os.Chmod(path, 0o755)
}

// runs checks that the candidate can be executed and is accepted, while the old peer still runs.
func (u *Upgrader) runs(ctx context.Context, r Request) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, u.cfg.Process.candidate(), "version")
	cmd.WaitDelay = interval
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("the new program does not run: %w: %s", err, bytes.TrimSpace(out))
	}
	if !slices.Contains(strings.Fields(string(out)), r.To) {
		return fmt.Errorf("the new program calls itself %q", bytes.TrimSpace(out))
	}
	if u.cfg.Accept != nil {
		return u.cfg.Accept(ctx, u.cfg.Process.candidate())
	}
	return nil
}
