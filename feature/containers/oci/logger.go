package oci

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/containerd/containerd/v2/pkg/cio"

	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/feature/containers/keeper"
	"starling.dev/starling/netstack/dns/standby"
)

// File descriptors that containerd's shim passes to a logger process.
const (
	fdStdout = 3
	fdStderr = 4
	// fdReady receives one byte and is then closed, to report that the container may be
	// created. containerd before 1.7 waits only for the close.
	fdReady = 5
)

// drainTime is how long the logger continues to read after it was asked to end. By then the
// pipes contain all remaining output.
const drainTime = 2 * time.Second

// A stream's buffer begins with smallBuffer bytes, which suffice for a container that logs little.
const (
	smallBuffer = 1 << 10
	largeBuffer = 2 * maxLogLine
)

// resumeNote marks the place at which a keeper has died. It may have read one buffer of each stream without writing it.
const resumeNote = "[the log keeper was restarted; up to 32 KiB of each stream may be missing here]\n"

// RunLogger implements `peer logger ARG`, the process that stores a task's output if the
// launcher finds no keeper. ARG comes from loggerArgs. All containers of a peer share
// the process that does the work, so RunLogger usually replaces the calling process with a
// shell that waits for the end of the output. It writes nothing to its own output.
func RunLogger(args []string) error {
	if len(args) != 1 {
		return errors.New("peer logger is started by containerd, with one argument")
	}

	shared := &logKeeper{large: make(pipeBudget, maxLargePipes)}
	jobs := loggerJobs(os.Getenv("CONTAINER_NAMESPACE"))
	jobs.Start = shared.start
	return keeper.Run(jobs, args[0])
}

func loggerJobs(namespace string) keeper.Config {
	return keeper.Config{Command: "logger", Scope: namespace, Files: []int{fdStdout, fdStderr}, Ready: fdReady}
}

// logTo returns the output of a task whose logger gets these arguments.
func logTo(cfg Config, args map[string]string) cio.Creator {
	launcher := filepath.Join(cfg.StateDir, "launcher")
	if err := keeper.InstallLauncher(loggerJobs(cfg.Namespace), launcher, cfg.LoggerPath); err != nil {
		cfg.Logger.Debug("can't install the launcher of loggers; starts take longer", "error", err)
		return cio.BinaryIO(cfg.LoggerPath, args)
	}
	return cio.BinaryIO(launcher, args)
}

// logKeeper is the state that the jobs of one keeper share.
type logKeeper struct {
	relays relays
	large  pipeBudget
	// standby starts the standby name server, which ends with the process.
	standby sync.Once
}

// start adds a container's secret variables, opens the log of its run, and starts the relay of its pod.
func (k *logKeeper) start(job keeper.Job) (run func(context.Context), err error) {
	arg, err := parseLoggerArg(job.Arg)
	if err != nil {
		return nil, err
	}
	if arg.envFile != "" && !job.Resumed {
		if err := datadir.CompleteBundleAt(bundleOf(job.PID, arg.id), arg.envFile); err != nil {
			return nil, err
		}
	}

	writer := newLogWriter(arg.dir, arg.run, arg.limits, time.Now)
	if job.Resumed {
		writer.write(codeStderr, []byte(resumeNote), false)
	}
	release := k.relays.use(arg.network, arg.resolv)
	if arg.names != "" {
		k.standby.Do(func() { go standby.Run(context.Background(), arg.names) })
	}

	return func(asked context.Context) {
		defer release()
		copyStreams(asked, map[byte]*os.File{codeStdout: job.Files[0], codeStderr: job.Files[1]}, writer, k.large)
	}, nil
}

// copyStreams writes both streams until they end, and then the closing line of the run. When the shim asks the logger to
// end, it has closed its side. Reading then continues for drainTime, in case another process holds a pipe open.
func copyStreams(asked context.Context, streams map[byte]*os.File, writer *logWriter, large pipeBudget) {
	var group sync.WaitGroup
	for code, stream := range streams {
		stop := context.AfterFunc(asked, func() { _ = stream.SetReadDeadline(time.Now().Add(drainTime)) })
		group.Go(func() {
			defer stop()
			pipe := &growingPipe{file: stream, budget: large}
			defer pipe.release()
			copyStream(pipe, code, writer)
		})
	}
	group.Wait()
	writer.end()
}

// copyStream writes one stream until it ends.
func copyStream(from io.Reader, code byte, to *logWriter) {
	buffer := make([]byte, smallBuffer)
	held := 0
	for {
		n, err := from.Read(buffer[held:])
		rest := to.write(code, buffer[:held+n], err != nil)
		if err != nil {
			return
		}

		if held+n == smallBuffer && len(buffer) == smallBuffer {
			buffer = make([]byte, largeBuffer)
		}
		held = copy(buffer, rest)
	}
}

// loggerArg is the argument that loggerArgs makes.
type loggerArg struct {
	id      string // of the container; "" if an earlier release has created it
	dir     string
	run     uint64
	limits  LogLimits
	envFile string // "" if the container has no further variables
	network string // the path of the pod's network namespace, or ""
	resolv  string // the pod's resolv.conf
	names   string // [Config].NamesSocket
}

func parseLoggerArg(text string) (loggerArg, error) {
	target, err := url.Parse(text)
	if err != nil {
		return loggerArg{}, fmt.Errorf("read the logger's argument: %w", err)
	}
	query := target.Query()
	arg := loggerArg{dir: target.Path, envFile: query.Get("env"), network: query.Get("relay"), resolv: query.Get("resolv")}
	arg.id, arg.names = query.Get("id"), query.Get("names")
	arg.run, err = strconv.ParseUint(query.Get("run"), 10, 64)
	if err != nil {
		return loggerArg{}, fmt.Errorf("read the logger's run %q: %w", query.Get("run"), err)
	}

	// Missing or malformed limits get the defaults.
	arg.limits.SegmentBytes, _ = strconv.ParseInt(query.Get("bytes"), 10, 64)
	arg.limits.Segments, _ = strconv.Atoi(query.Get("segments"))
	arg.limits = arg.limits.withDefaults()
	return arg, nil
}
