package outages

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sim/lab"
)

// waitLimit limits each wait for the cluster or the shop.
const waitLimit = 3 * time.Minute

// cluster is a lab, as its operator uses it. Machines are numbers from 1.
type cluster struct {
	cfg     Config
	lab     *lab.Lab
	clients map[int]apiv1connect.StarlingClient
	// door is the machine that gets the commands and most visitors. Events spare it.
	door int
	dir  string // for temporary files
}

// openCluster starts a lab that has the shop's image. Unless it fails, call close.
func openCluster(ctx context.Context, cfg Config) (_ *cluster, err error) {
	c := &cluster{cfg: cfg, door: 1, clients: map[int]apiv1connect.StarlingClient{}}
	shape := lab.Config{Name: cfg.Lab, Program: cfg.Program, Nodes: len(cfg.Layout.workers()), Disk: 8 << 30}
	if cfg.Layout == Places {
		shape.Places = "rented,rented,home,home"
	}
	c.lab, err = lab.Open(shape)
	if err != nil {
		return nil, err
	}
	if c.lab.Exists() {
		return nil, fmt.Errorf("the lab %s exists; remove it with `peer lab down --name %[1]s`", cfg.Lab)
	}

	c.dir, err = os.MkdirTemp("", "outages-")
	if err != nil {
		return nil, err
	}
	if err := c.start(ctx); err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

func (c *cluster) close() error {
	return errors.Join(c.lab.Down(context.Background()), os.RemoveAll(c.dir))
}

func (c *cluster) start(ctx context.Context) error {
	archive, err := buildImage(ctx, c.dir)
	if err != nil {
		return err
	}
	if err := c.lab.Up(ctx); err != nil {
		return err
	}
	for n := 1; n <= c.lab.Nodes(); n++ {
		c.clients[n] = c.lab.Client(n)
	}
	return c.peer(ctx, "image", "load", "-f", archive)
}

func (c *cluster) applyText(ctx context.Context, specs string) error {
	cmd := c.command(ctx, "apply", "-f", "-")
	cmd.Stdin = strings.NewReader(specs)
	return run(cmd)
}

func run(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, out)
	}
	return nil
}

func (c *cluster) command(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, c.cfg.Program, append([]string{"--lab", fmt.Sprint(c.cfg.Lab, "/", c.door)}, args...)...)
}

func (c *cluster) peer(ctx context.Context, args ...string) error {
	return run(c.command(ctx, args...))
}

func (c *cluster) wait(ctx context.Context, state string, objects ...string) error {
	return c.peer(ctx, append([]string{"wait", "--for", state, "--timeout", waitLimit.String()}, objects...)...)
}

// machines returns the machine of each pod of a deployment, sorted. It is empty if the cluster doesn't answer.
func (c *cluster) machines(ctx context.Context, deployment string) (list []int) {
	got, _ := c.clients[c.door].Get(ctx, &apiv1.GetRequest{Kind: "Pod"})
	for _, o := range got.GetObjects() {
		if strings.HasPrefix(o.GetKey().GetName(), deployment+"-") {
			list = append(list, numberOf(api.Fields(o.GetStatus()).String("status.machine")))
		}
	}
	slices.Sort(list)
	return list
}

// home returns the machine of the only volume, and a number that grows once a new home has taken over. Both are 0 if unknown.
func (c *cluster) home(ctx context.Context) (machine int, generation int64) {
	got, _ := c.clients[c.door].Get(ctx, &apiv1.GetRequest{Kind: "Volume"})
	if len(got.GetObjects()) == 0 {
		return 0, 0
	}
	status := api.Fields(got.GetObjects()[0].GetStatus())
	return numberOf(status.String("status.machine")), status.Int("status.generation")
}

func (c *cluster) hasCopy(ctx context.Context) bool {
	got, _ := c.clients[c.door].Volumes(ctx, &apiv1.VolumesRequest{})
	return slices.ContainsFunc(got.GetData(), func(d *apiv1.VolumeData) bool { return d.GetRole() == "copy" })
}

// carrier returns the machine that carries a tunnel of another, or 0.
func (c *cluster) carrier(ctx context.Context, of int) int {
	got, _ := c.clients[of].Tunnels(ctx, &apiv1.TunnelsRequest{})
	for _, t := range got.GetTunnels() {
		if t.GetCarrier() != "" {
			return numberOf(t.GetCarrier())
		}
	}
	return 0
}

// numberOf returns the number in a machine's name, or 0.
func numberOf(machine string) int {
	n, _ := strconv.Atoi(strings.TrimPrefix(machine, "m"))
	return n
}

func without(machines []int, left ...int) []int {
	return slices.DeleteFunc(slices.Clone(machines), func(n int) bool { return slices.Contains(left, n) })
}

// atOnce does something for several machines at the same time.
func atOnce(ctx context.Context, machines []int, do func(context.Context, int) error) (err error) {
	results := make(chan error)
	for _, n := range machines {
		go func() { results <- do(ctx, n) }()
	}
	for range machines {
		err = errors.Join(err, <-results)
	}
	return err
}

func until(ctx context.Context, what string, holds func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, waitLimit)
	defer cancel()

	for !holds() {
		if !syncs.After(ctx, 250*time.Millisecond) {
			return fmt.Errorf("wait until %s: %w", what, ctx.Err())
		}
	}
	return nil
}
