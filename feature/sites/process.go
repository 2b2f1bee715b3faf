package sites

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/internal/syncs"
)

const (
	// takeTime is the timeout for the process to read a state.
	takeTime = 10 * time.Second
	// restartAfter is the delay before a process that ended is restarted.
	restartAfter = time.Second
)

// Process runs the server for sites in a separate process while there are sites. So a flood of
// requests can't exhaust the peer's memory or crash it. The two processes exchange JSON: the peer
// sends Settings and then a State at each change, and the server sends a Report at each change.
//
// The process outlives the peer, as pods do. The next peer starts a new one, which takes its listeners.
type Process struct {
	start func() *exec.Cmd
	cfg   Settings
	log   *slog.Logger
	news  chan struct{} // holds one signal: the state has changed, or there is a new drain

	accesses traffic.AccessLog
	drains   pendingDrains

	mu     sync.Mutex // guards the fields below
	state  State
	digest [sha256.Size]byte // of the state in JSON
	report Report
}

// NewProcess returns a Process. start returns the command that calls [Serve].
func NewProcess(start func() *exec.Cmd, cfg Settings, log *slog.Logger) *Process {
	return &Process{start: start, cfg: cfg, log: log, news: make(chan struct{}, 1)}
}

// Set sets the sites to serve. The caller must not change the state afterwards.
func (p *Process) Set(s State) error {
	raw, err := json.Marshal(s)
	if err != nil {
		return fmt.Errorf("describe the sites: %w", err)
	}
	digest := sha256.Sum256(raw)

	p.mu.Lock()
	defer p.mu.Unlock()
	if digest == p.digest {
		return nil
	}
	p.state, p.digest = s, digest
	syncs.Signal(p.news)

	served := map[api.Key]bool{}
	for _, one := range s.Sites {
		served[one.Key] = true
	}
	p.accesses.Keep(served)
	return nil
}

// AccessLog returns the last requests of this machine's sites. They arrive once a second.
func (p *Process) AccessLog() *traffic.AccessLog { return &p.accesses }

// Report returns the last report of the process.
func (p *Process) Report() Report {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.report
}

func (p *Process) setReport(r Report) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.report = r
}

func (p *Process) current() (state State, wanted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state, len(p.state.Sites) > 0
}

// Run keeps the process running while there are sites, until the context ends.
func (p *Process) Run(ctx context.Context) error {
	var retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-p.news:
		case <-retry:
		}
		retry = nil
		if _, wanted := p.current(); !wanted {
			Stop(p.cfg.Socket) // an earlier peer may have left a process
			continue
		}
		err := p.runOnce(ctx)
		if ctx.Err() != nil {
			return nil
		}
		p.setReport(Report{})
		if errors.Is(err, errPortFree) {
			retry = time.After(0)
			continue
		}
		if _, wanted := p.current(); wanted {
			p.setReport(Report{Failed: fmt.Sprintf("the process that serves them exited: %v", err)})
			p.log.Warn("the process that serves sites exited", "error", err, "again", restartAfter)
			retry = time.After(restartAfter)
		}
	}
}

// runOnce starts the process, and returns when it or the context has ended. It also returns, with errPortFree, when
// a new process should take over from it.
func (p *Process) runOnce(ctx context.Context) error {
	theirs, in, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("start the process that serves sites: %w", err)
	}
	defer in.Close()
	cmd := p.start()
	cmd.Stdin, cmd.Stderr = theirs, os.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	theirs.Close()
	if err != nil {
		return fmt.Errorf("start the process that serves sites: %w", err)
	}
	p.drains.open()
	defer p.drains.close()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for reports := json.NewDecoder(out); ; {
			var m message
			if reports.Decode(&m) != nil {
				return
			}
			p.setReport(m.Report)
			p.drains.finish(m.Drained...)
			for _, a := range m.Accesses {
				p.accesses.Add(a.Site, a.Skipped, a.Entries...)
			}
		}
	}()
	err = p.feed(ctx, in, ended)
	if errors.Is(err, errPortFree) {
		out.Close() // its successor reports from now on
		<-ended
	}
	if ctx.Err() != nil || errors.Is(err, errPortFree) {
		go cmd.Wait()
		return err
	}
	patience := time.AfterFunc(drainTime+time.Second, func() { _ = cmd.Process.Kill() })
	defer patience.Stop()
	if err != nil {
		_ = cmd.Process.Kill()
	}
	<-ended
	return errors.Join(err, cmd.Wait())
}

// feed sends each state to the process. It returns when there are no sites, when the process has
// ended, or when the context ends.
func (p *Process) feed(ctx context.Context, in *os.File, ended <-chan struct{}) error {
	settings, err := json.Marshal(p.cfg)
	if err != nil {
		return err
	}
	first := settings
	recheck := time.NewTicker(listenAgain)
	defer recheck.Stop()
	for {
		drains := p.drains.list() // first, so that no drain comes with a state from before it
		state, wanted := p.current()
		next, err := json.Marshal(order{state, drains})
		if err != nil {
			return err
		}
		if err := in.SetWriteDeadline(time.Now().Add(takeTime)); err != nil {
			return err
		}
		if _, err := in.Write(append(first, next...)); err != nil {
			return fmt.Errorf("send the sites to their process: %w", err)
		}
		if !wanted {
			return nil
		}
		first = nil
		if news, err := p.awaitNews(ctx, ended, recheck.C); !news {
			return err
		}
	}
}

// awaitNews waits for another state, and reports whether there is one. It returns errPortFree if the process needs a successor.
func (p *Process) awaitNews(ctx context.Context, ended <-chan struct{}, recheck <-chan time.Time) (news bool, err error) {
	for {
		select {
		case <-p.news:
			return true, nil
		case <-ended:
			return false, nil
		case <-ctx.Done():
			return false, nil
		case <-recheck:
		}

		if slices.ContainsFunc(p.Report().Awaited, isFree) {
			return false, errPortFree
		}
	}
}
