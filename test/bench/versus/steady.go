package versus

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sim/lab"
	"starling.dev/starling/test/bench/report"
)

const (
	steadyMachines = 5
	// churnEvery is the pause between two changes, and sampleEvery that between two samples.
	churnEvery  = time.Second
	sampleEvery = time.Minute
	// quietTime is the pause before a sample. The guard of a deleted pod ends some seconds later, so without the pause the
	// number of processes would follow the rate of changes.
	quietTime = 15 * time.Second
	// batch is the number of pods that a change replaces. A peer's bounded caches take about a thousand pods to fill, and
	// must be full when the second quarter is measured.
	batch = 4
	// living is the number of batches that run at the same time.
	living = 2
)

// The figures of a long run. Each is the sum over all machines.
const (
	peerMemory  = "anonymous memory of the peers, MB"
	otherMemory = "anonymous memory of containerd, shims, keepers and placeholders, MB"
	processing  = "processes"
	descriptors = "descriptors"
	goroutines  = "goroutines of the peers"
	logDisk     = "disk for the cluster's log, MB"
	otherDisk   = "disk for everything else, MB"
)

// Steady lets pods come and go in a lab of five. It compares the last quarter of the time with the second.
func Steady(ctx context.Context, o Options) (rows []report.Row, err error) {
	w, err := newWorkshop(ctx)
	if err != nil {
		return nil, err
	}
	defer w.remove()

	s := starling{w.peer, steadyMachines}
	defer func() { err = errors.Join(err, s.stop(context.WithoutCancel(ctx))) }()
	if err := s.start(ctx, w.archive); err != nil {
		return nil, err
	}

	found, changes := samples{}, 0
	for began, sampled := time.Now(), time.Now(); time.Since(began) < o.Lasting; changes++ {
		if err := churn(ctx, s, changes); err != nil {
			return nil, err
		}
		syncs.After(ctx, churnEvery)
		if time.Since(sampled) >= sampleEvery {
			sampled = time.Now()
			syncs.After(ctx, quietTime)
			if err := sample(ctx, s, found); err != nil {
				return nil, err
			}
		}
	}
	progress("%d pods: %v", changes*batch, found)
	return steadyRows(found), nil
}

func steadyRows(found samples) (rows []report.Row) {
	for _, name := range []string{peerMemory, otherMemory, processing, descriptors, goroutines, logDisk, otherDisk} {
		values := found[name]
		quarter := len(values) / 4
		early, late := median(values[quarter:2*quarter]), median(values[len(values)-quarter:])
		measured := fmt.Sprintf("%.0f, then %.0f", early, late)
		rows = append(rows, report.Row{What: name, Measured: measured, Ratio: report.Of(late, early)})
	}
	return rows
}

// churn makes the nth change. It replaces the oldest pods with some of other names, and now and then rolls a deployment. Every
// second pod has a lease and a reaper.
func churn(ctx context.Context, s starling, n int) error {
	const pod = "---\nkind: Pod\nname: p%d\nspec: {onLoss: %s, containers: {app: {image: %q, args: [--lines=1000], reaper: %t}}}\n"
	var specs strings.Builder
	var added, oldest []string
	for i := n * batch; i < (n+1)*batch; i++ {
		fmt.Fprintf(&specs, pod, i, []string{"replace", "failover"}[i%2], image, i%2 == 1)
		added, oldest = append(added, fmt.Sprint("pod/p", i)), append(oldest, fmt.Sprint("pod/p", i-living*batch))
	}

	_, err := run(ctx, specs.String(), s.first().with("apply", "-f", "-")...)
	for _, name := range added {
		if err == nil {
			err = s.first().run(ctx, "wait", name)
		}
	}
	if err == nil && n >= living {
		err = s.first().with("delete").run(ctx, oldest...)
	}
	if err == nil && n%10 == 0 {
		err = s.deploy(ctx, "web", fmt.Sprint("replicas: ", steadyMachines), fmt.Sprint("v", n))
	}
	return err
}

func sample(ctx context.Context, s starling, found samples) error {
	sums := map[string]float64{}
	for pid, args := range processes() {
		line := strings.Join(args, " ")
		helper := args[0] == s.program && slices.Contains(args, "keeper")
		if !helper && !strings.Contains(line, "starling-lab/"+labName+"/") && !strings.Contains(line, "starling-"+labName+"-") {
			continue
		}

		memory := otherMemory
		if strings.Contains(line, "--listen-socket=") {
			memory = peerMemory
		}
		open, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid)) // it may have ended
		sums[memory] += number(read("/proc/%d/smaps_rollup", pid), "Pss_Anon:", 1) / 1024
		sums[descriptors] += float64(len(open))
		sums[processing]++
	}

	dir := filepath.Join(lab.DataDir, labName)
	for n := 1; n <= s.nodes; n++ {
		metrics, err := run(ctx, "", s.program, "--lab", fmt.Sprint(labName, "/", n), "metrics")
		if err != nil {
			return err
		}
		sums[goroutines] += number(metrics, "go_goroutines", 1)
		sums[logDisk] += diskUse(filepath.Join(dir, fmt.Sprint(n), "data/store"))
	}
	sums[otherDisk] = diskUse(dir) - sums[logDisk]

	for name, sum := range sums {
		found.add(name, sum)
	}
	return nil
}

// diskUse returns the MiB that the files below a directory take, without the mounted ones of containers.
func diskUse(dir string) (sum float64) {
	const blockBytes = 512
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil // files come and go
		}
		if d.Name() == "rootfs" {
			return fs.SkipDir
		}
		if info, err := d.Info(); err == nil {
			sum += float64(info.Sys().(*syscall.Stat_t).Blocks) * blockBytes / (1 << 20)
		}
		return nil
	})
	return sum
}
