package wide

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/client"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sim/lab"
)

const (
	labName = "wide"
	// patience limits one run of a probe.
	patience = 2 * time.Minute
	// enough is the time after which a probe is not repeated.
	enough = 2 * time.Second
)

// stageConfig holds what all stages of one build share.
type stageConfig struct {
	Options
	// program and app are the paths of the measured build, and of the containers' program.
	program, app string
}

// stage is a scene at one size: a lab of two machines, a dashboard, and a directory with the inputs.
type stage struct {
	cfg  stageConfig
	dir  string
	size int
	lab  *lab.Lab
	// link opens the dashboard.
	link *url.URL
	// servers has the process IDs of the peers and of the dashboard.
	servers []int
	// rest is the share of a core that the servers use while nothing happens.
	rest float64
	// runs counts the runs of all probes.
	runs int
}

// withStage sets a scene up, calls use, and removes everything.
func withStage(ctx context.Context, cfg stageConfig, s scene, size int, use func(*stage)) (err error) {
	st := &stage{cfg: cfg, size: size}
	st.dir, err = os.MkdirTemp("", "wide-"+s.name+"-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(st.dir)
	if err := st.writeInputs(s); err != nil {
		return err
	}

	defer func() { err = errors.Join(err, st.run(context.WithoutCancel(ctx), "peer lab down --name "+labName)) }()
	if err := st.startLab(ctx); err != nil {
		return err
	}
	dashboard, err := st.startDashboard(ctx)
	if err != nil {
		return err
	}
	defer func() {
		_ = dashboard.Process.Kill() // it may have ended with ctx
		_ = dashboard.Wait()
	}()

	if err := st.run(ctx, s.setup); err != nil {
		return err
	}
	st.measureRest(ctx)
	use(st)
	return nil
}

func (st *stage) writeInputs(s scene) error {
	program, err := filepath.Abs(st.cfg.program)
	if err != nil {
		return err
	}

	for name, target := range map[string]string{"peer": program, "app": st.cfg.app} {
		if err := os.Symlink(target, filepath.Join(st.dir, name)); err != nil {
			return err
		}
	}

	in := newInputs(st.dir, st.cfg.Seed)
	s.inputs(in, st.size)
	return in.err
}

func (st *stage) startLab(ctx context.Context) (err error) {
	const script = "peer lab up --name %s --nodes 2; peer demo-image app --ref %s -o app.tar; peer image load -f app.tar"
	if err := st.run(ctx, fmt.Sprintf(script, labName, image)); err != nil {
		return err
	}
	st.lab, err = lab.Open(lab.Config{Name: labName, Program: st.cfg.program})
	if err != nil {
		return err
	}
	st.servers = []int{st.lab.PID(1), st.lab.PID(2)}
	return nil
}

func (st *stage) startDashboard(ctx context.Context) (*exec.Cmd, error) {
	cmd := st.command(ctx, st.cfg.program, "dashboard", "--no-browser")
	cmd.Dir = "" // the program's path may be relative
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	st.servers = append(st.servers, cmd.Process.Pid)

	link, err := bufio.NewReader(out).ReadString('\n')
	if err == nil {
		st.link, err = url.Parse(strings.TrimSpace(link))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("read the dashboard's link: %w", err), cmd.Process.Kill(), cmd.Wait())
	}
	return cmd, nil
}

// command returns a command for which `peer` is the measured build and talks to the first machine. $N is the size, and $I differs
// in each run of a probe.
func (st *stage) command(ctx context.Context, words ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir = st.dir
	cmd.WaitDelay = time.Second
	cmd.Env = append(os.Environ(), "PATH="+st.dir+":"+os.Getenv("PATH"), client.SocketEnv+"="+client.LabSocket(labName, 1), "GOGC=",
		"N="+strconv.Itoa(st.size), "I="+strconv.Itoa(st.runs))
	return cmd
}

// run runs a script that is not measured.
func (st *stage) run(ctx context.Context, script string) error {
	if printed, err := st.command(ctx, "sh", "-ec", script).CombinedOutput(); err != nil {
		return fmt.Errorf("run %.40q: %w: %s", script, err, ending(printed))
	}
	return nil
}

// ending returns the end of a program's output, in one line.
func ending(printed []byte) string {
	return strings.Join(strings.Fields(string(printed[max(0, len(printed)-300):])), " ")
}

func (st *stage) measureRest(ctx context.Context) {
	const windows, window = 5, 300 * time.Millisecond
	st.settle(ctx)

	st.rest = 1
	for range windows {
		st.rest = min(st.rest, st.load(ctx, window))
	}
}

// load returns the share of a core that the servers use in the coming time.
func (st *stage) load(ctx context.Context, window time.Duration) float64 {
	before := cpuTime(st.servers...)
	syncs.After(ctx, window)
	return float64(cpuTime(st.servers...)-before) / float64(window)
}

// settle waits until the servers have finished the work that follows a probe.
func (st *stage) settle(ctx context.Context) {
	const window, idle = 100 * time.Millisecond, 0.05
	for range patience / window {
		if st.load(ctx, window) < st.rest+idle {
			return
		}
	}
}

// measure returns the mean cost of a probe, and that of its baseline. Only some runs collect garbage, so a median would leave that out.
func (st *stage) measure(ctx context.Context, p probe) (mean, plain cost, err error) {
	var costs, plains []cost
	for began := time.Now(); len(costs) < st.cfg.Rounds && time.Since(began) < enough; {
		st.runs++
		if p.prepare != "" {
			if err := st.run(ctx, p.prepare); err != nil {
				return mean, plain, err
			}
			st.settle(ctx)
		}

		c, err := st.measureOnce(ctx, p.line)
		if err != nil {
			return mean, plain, err
		}
		baseline, err := st.shell(ctx, p.plain)
		if err != nil {
			return mean, plain, fmt.Errorf("the baseline: %w", err)
		}
		costs, plains = append(costs, c), append(plains, baseline)
	}
	return meanOf(costs), meanOf(plains), nil
}

// measureOnce adds the servers' part to the cost of a line.
func (st *stage) measureOnce(ctx context.Context, line string) (cost, error) {
	resetPeaks(st.servers...)
	began, before := time.Now(), cpuTime(st.servers...)
	c, err := st.perform(ctx, line)
	st.settle(ctx)

	atRest := time.Duration(st.rest * float64(time.Since(began)))
	c.servers = max(0, cpuTime(st.servers...)-before-atRest)
	c.serverMemory = peakMemory(st.servers...)
	return c, err
}
