package versus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The names of the loads.
const (
	plain     = "HTTP/1.1"
	encrypted = "TLS and HTTP/2"
)

// connections is the number of connections of a load. Each has one request in progress at a time.
const connections = "64"

// load is a way to send a proxy as many requests as it takes. run fails if any request does.
type load struct {
	name string
	run  func(context.Context, job) (throughput, error)
}

var loads = []load{{plain, runWrk}, {encrypted, runH2load}}

// job is one turn of a load.
type job struct {
	dir     string // for temporary files
	port    int
	lasting time.Duration
}

// seconds returns the duration in the form that both programs take.
func (j job) seconds() string { return fmt.Sprintf("%.0fs", max(1, j.lasting.Seconds())) }

// throughput is the result of a job.
type throughput struct {
	requests float64
	rate     float64 // per second
	p99      time.Duration
}

func runWrk(ctx context.Context, j job) (throughput, error) {
	url := fmt.Sprintf("http://127.0.0.1:%d/", j.port)
	out, err := run(ctx, "", onMachine.with("wrk", "-t", "1", "-c", connections, "-d", j.seconds(), "--timeout", "30s", "--latency", url)...)
	if err != nil {
		return throughput{}, err
	}
	return parseWrk(out)
}

var (
	wrkFigures = regexp.MustCompile(`(?s) 99% +(\S+).*\s(\d+) requests in`)
	wrkFailure = regexp.MustCompile(`(Non-2xx|Socket errors).*`)
)

func parseWrk(out string) (throughput, error) {
	if failure := wrkFailure.FindString(out); failure != "" {
		return throughput{}, errors.New("requests failed: " + failure)
	}
	found, perSecond := wrkFigures.FindStringSubmatch(out), number(out, "Requests/sec:", 1)
	if found == nil || perSecond == 0 {
		return throughput{}, fmt.Errorf("wrk reports no responses: %s", out)
	}

	latency, badLatency := time.ParseDuration(found[1])
	requests, badCount := strconv.ParseFloat(found[2], 64)
	return throughput{requests, perSecond, latency}, errors.Join(badLatency, badCount)
}

func runH2load(ctx context.Context, j job) (throughput, error) {
	log := filepath.Join(j.dir, "h2load.log")
	defer os.Remove(log) // the next turn would append to it

	out, err := run(ctx, "", onMachine.with("h2load", "-t", "1", "-c", connections, "-m", "1", "-D", j.seconds(), "--log-file", log,
		"--connect-to", fmt.Sprint("127.0.0.1:", j.port), "https://"+secureHost+"/")...)
	if err != nil {
		return throughput{}, err
	}
	return parseH2load(out, read("%s", log))
}

var h2loadRate = regexp.MustCompile(`finished in \S+ ([\d.]+) req/s`)

// parseH2load takes the program's output, and its log, which has a line for each request: start, status and microseconds.
func parseH2load(out, log string) (throughput, error) {
	found := h2loadRate.FindStringSubmatch(out)
	if found == nil || log == "" || !strings.Contains(out, "Application protocol: h2\n") {
		return throughput{}, fmt.Errorf("h2load reports no responses over HTTP/2: %s", out)
	}
	if !strings.Contains(out, " 0 failed, 0 errored, 0 timeout") {
		return throughput{}, fmt.Errorf("requests failed: %s", out)
	}

	var latencies []time.Duration
	for line := range strings.Lines(log) {
		var began, status, microseconds int64
		if _, err := fmt.Sscan(line, &began, &status, &microseconds); err != nil || status != 200 {
			return throughput{}, fmt.Errorf("a request failed: h2load logs %q", line)
		}
		latencies = append(latencies, time.Duration(microseconds)*time.Microsecond)
	}
	slices.Sort(latencies)

	perSecond, err := strconv.ParseFloat(found[1], 64)
	return throughput{float64(len(latencies)), perSecond, latencies[len(latencies)*99/100]}, err
}
